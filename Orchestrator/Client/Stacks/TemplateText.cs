namespace Orchestrator.Client.Stacks;

internal static class TemplateText
{
    /// <summary>Protects text in a field in which swarmnet expands templates.</summary>
    public static string Escape(string text) => text.Replace("{{", "{{\"{{\"}}", StringComparison.Ordinal);
}
