namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Formats values for error messages.</summary>
internal static class Shown
{
    private const int MaxLength = 80;

    public static string Short(string text)
    {
        var line = text.ReplaceLineEndings(" ");
        return line.Length <= MaxLength ? line : $"{line[..MaxLength]}…";
    }

    public static string Kind(YamlValue value) => value switch
    {
        YamlText text => $"\"{Short(text.Text)}\"",
        YamlList => "a list",
        _ => "a map",
    };
}
