// Runs before each live file. A process that a test forks must load what a user's would, so it inherits no source condition.
process.execArgv = process.execArgv.filter((argument) => argument !== "--conditions=@toolscope/source")
