namespace Orchestrator.Core.Primitives;

/// <summary>The result of a program that has exited.</summary>
/// <param name="Errors">empty when they were not redirected</param>
public sealed record ProgramOutcome(int ExitCode, string Output, string Errors = "");
