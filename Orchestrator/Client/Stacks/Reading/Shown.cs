namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Values within messages.</summary>
internal static class Shown
{
    private const int Longest = 80;

    public static string Short(string text)
    {
        var line = text.ReplaceLineEndings(" ");
        return line.Length <= Longest ? line : $"{line[..Longest]}…";
    }

    public static string Kind(YamlValue value) => value switch
    {
        YamlText text => $"\"{Short(text.Text)}\"",
        YamlList => "a list",
        _ => "a map",
    };
}
