namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>A constraint in Swarm's syntax, which has only <c>==</c> and <c>!=</c>.</summary>
internal sealed record SwarmConstraint(string Key, bool IsEqual, string Value)
{
    private const string NodeLabels = "node.labels.";
    private const string EngineLabels = "engine.labels.";

    public static SwarmConstraint? Parse(string text)
    {
        var isEqual = text.Contains("==", StringComparison.Ordinal);
        var parts = text.Split(isEqual ? "==" : "!=", 2, StringSplitOptions.TrimEntries);
        return parts is [var key, var value] ? new(key, isEqual, value) : null;
    }

    public bool Is(string key) => Key.Equals(key, StringComparison.OrdinalIgnoreCase);

    /// <summary>Constraints on other keys, such as the address or platform, count as met.</summary>
    public bool Allows(NodeDto node)
    {
        var actual = Key.ToLowerInvariant() switch
        {
            "node.id" => node.Id,
            "node.hostname" => node.Description.Hostname,
            "node.role" => node.Spec.Role,
            var key when key.StartsWith(NodeLabels, StringComparison.Ordinal) =>
                node.Spec.Labels?.GetValueOrDefault(Key[NodeLabels.Length..]) ?? "",
            var key when key.StartsWith(EngineLabels, StringComparison.Ordinal) =>
                node.Description.Engine.Labels?.GetValueOrDefault(Key[EngineLabels.Length..]) ?? "",
            _ => null,
        };
        return actual is null || actual.Equals(Value, StringComparison.OrdinalIgnoreCase) == IsEqual;
    }
}
