namespace Orchestrator.Core.Primitives;

/// <param name="Errors">empty when they were not redirected</param>
public sealed record ProgramOutcome(int ExitCode, string Output, string Errors = "");
