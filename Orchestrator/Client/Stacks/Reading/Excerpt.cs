namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Formats values for error messages.</summary>
internal static class Excerpt
{
    private const int MaxLength = 80;

    public static string Of(string text)
    {
        var line = text.ReplaceLineEndings(" ");
        return line.Length <= MaxLength ? line : $"{line[..MaxLength]}…";
    }

    public static string Kind(YamlValue value) => value switch
    {
        YamlText text => $"\"{Of(text.Text)}\"",
        YamlList => "a list",
        _ => "a map",
    };
}
