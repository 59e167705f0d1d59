using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Support.Upgrades;

/// <summary>The dump presets of version 0.6, whose stored policies have commands instead of names.</summary>
internal static class ReleasedDumps
{
    /// <returns>the fields <c>Command</c> and <c>RestoreCommand</c>, as that release's client sends them</returns>
    public static JsonObject Of(string preset) => JsonNode.Parse(File.ReadAllText(Path.Combine(
        AppContext.BaseDirectory, "Testdata", "upgrade", "dab402b", "dump-presets.json")))![preset]!.AsObject();
}
