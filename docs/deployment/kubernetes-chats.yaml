# Three instances of a chat app, whose route /api/health serves chats.health(). Replace the image, and create the secret
apiVersion: apps/v1
kind: Deployment
metadata:
  name: chats
spec:
  replicas: 3
  selector:
    matchLabels: { app: chats }
  template:
    metadata:
      labels: { app: chats }
    spec:
      # longer than drain, and 4 seconds
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # makes the pod's own first process the init, which reaps the orphans of commands and servers
      shareProcessNamespace: true
      containers:
        - name: app
          image: registry.example.org/chats:1
          env:
            - { name: NEXT_MANUAL_SIG_HANDLE, value: "true" }
          envFrom:
            - secretRef: { name: chats }
          ports:
            - { name: http, containerPort: 3000 }
          # enough for 200 replies at once: see "Several instances" in chat.md
          resources:
            requests: { memory: 512Mi }
            limits: { memory: 1Gi }
          readinessProbe:
            httpGet: { path: /api/health, port: http }
            periodSeconds: 5
            # health() waits two seconds for the log
            timeoutSeconds: 3
          # not /api/health: a restart does not bring the database back, and cuts off running calls
          livenessProbe:
            tcpSocket: { port: http }
            initialDelaySeconds: 30
---
apiVersion: v1
kind: Service
metadata:
  name: chats
spec:
  selector: { app: chats }
  ports:
    - { name: http, port: 80, targetPort: http }
