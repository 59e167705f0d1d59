using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Support.Upgrades;

/// <summary>The dump presets of the previous release.</summary>
internal static class ReleasedDumps
{
    /// <returns>the fields <c>Command</c> and <c>RestoreCommand</c>, as that release's client sends them</returns>
    public static JsonObject Of(string preset) => JsonNode.Parse(File.ReadAllText(Path.Combine(
        AppContext.BaseDirectory, "Testdata", "upgrade", "dab402b", "dump-presets.json")))![preset]!.AsObject();
}
