namespace Orchestrator.Client.CommandLine;

/// <summary>The number of arguments that a command accepts.</summary>
/// <param name="Text">the syntax shown in help: <c>SERVICE [SERVICE...]</c></param>
internal sealed record ArgumentSyntax(string Text, int Min, int Max)
{
    public static ArgumentSyntax Exactly(int count, string text) => new(text, count, count);

    public static ArgumentSyntax AtLeast(int count, string text) => new(text, count, int.MaxValue);

    public static ArgumentSyntax Optional(string text) => new(text, Min: 0, Max: 1);
}
