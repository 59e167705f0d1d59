namespace Orchestrator.Generator;

/// <summary>One formatter, as text: equal texts tell the compiler that nothing changed.</summary>
/// <param name="Type">what it writes and reads</param>
/// <param name="Name">its own, with its namespace</param>
internal record struct FormatterSource(string Type, string Name, string Text);
