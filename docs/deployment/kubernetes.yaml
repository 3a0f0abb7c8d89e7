# Three runners on a PostgreSQL of yours. Replace the image, and the values of the secret
apiVersion: v1
kind: Secret
metadata:
  name: toolscope
stringData:
  TOOLSCOPE_TOKENS: me=REPLACE-WITH-A-SECRET
  TOOLSCOPE_LOG: postgres://toolscope:PASSWORD@database/toolscope
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: toolscope
spec:
  replicas: 3
  selector:
    matchLabels: { app: toolscope }
  template:
    metadata:
      labels: { app: toolscope }
    spec:
      # longer than --drain, and 10 seconds
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext: { runAsNonRoot: true, runAsUser: 1000 }
      containers:
        - name: runner
          image: registry.example.org/toolscope:1
          # not `command`, which would replace the image's init
          args: ["serve", "--tools", "tools.ts", "--host", "0.0.0.0", "--runner", "$(POD_IP):24431"]
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
          envFrom:
            - secretRef: { name: toolscope }
          ports:
            - { name: http, containerPort: 4321 }
            - { name: runner, containerPort: 24431 }
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            initialDelaySeconds: 30
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
---
apiVersion: v1
kind: Service
metadata:
  name: toolscope
spec:
  selector: { app: toolscope }
  ports:
    - { name: http, port: 4321, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: toolscope
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: toolscope }
---
# Only runners reach the port of runners, which needs no token
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: toolscope
spec:
  podSelector:
    matchLabels: { app: toolscope }
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: http }
    - from:
        - podSelector:
            matchLabels: { app: toolscope }
      ports:
        - { port: runner }
