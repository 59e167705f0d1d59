// A fixture that reads or changes process-wide state (environment, meters, open files) must be NonParallelizable.
[assembly: Parallelizable(ParallelScope.Fixtures)]
[assembly: Orchestrator.Tests.Unit.SkipLongTests]
