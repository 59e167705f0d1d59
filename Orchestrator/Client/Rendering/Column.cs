namespace Orchestrator.Client.Rendering;

/// <param name="Field">the column's name in templates and JSON</param>
/// <param name="IsShown">whether the default table has the column; templates and JSON always have it</param>
public sealed record Column<T>(string Field, string Header, Func<T, string> Value, bool IsShown = true);
