namespace Orchestrator.Client.Rendering;

/// <param name="Field">the column's name in templates and JSON</param>
public sealed record Column<T>(string Field, string Header, Func<T, string> Value);
