namespace Orchestrator.Generator;

/// <summary>A formatter's source code. Value equality lets the compiler skip unchanged output.</summary>
/// <param name="Name">the formatter's fully qualified name</param>
internal record struct FormatterSource(string Type, string Name, string Text);
