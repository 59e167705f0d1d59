using System.Net;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Scheduling;

/// <summary>The node attribute that a constraint key refers to.</summary>
/// <remarks>
/// Prefixed keys come from Swarm mode and have case-insensitive values. Bare keys come from classic Swarm and are
/// case-sensitive: <c>node</c>, the four keys derived from the engine, and otherwise the engine label of that name.
/// </remarks>
public sealed class NodeAttribute
{
    private const string NodeLabels = "node.labels.";
    private const string EngineLabels = "engine.labels.";

    private NodeAttribute(Func<Node, string?> valueOf) => ValueOf = valueOf;

    /// <summary>The key as the user wrote it.</summary>
    public string Key { get; private set; } = "";

    public bool IgnoresCase { get; private init; } = true;

    public bool IsSetByUser { get; private init; }

    /// <summary>A value is an address or a network.</summary>
    public bool IsAddress { get; private init; }

    /// <summary>Returns null when the node does not have the attribute.</summary>
    public Func<Node, string?> ValueOf { get; }

    /// <summary>An alternative value that also matches, if any.</summary>
    public Func<Node, string?> Alias { get; private init; } = static _ => null;

    /// <summary>Maps synonyms of a literal value in an expression to one form, the alias.</summary>
    public Func<string, string> Normalize { get; private init; } = static value => value;

    /// <summary>Null for an unknown key. Keys are case-insensitive, but label names are not.</summary>
    public static NodeAttribute? Find(string key)
    {
        var attribute = Create(key);
        attribute?.Key = key;
        return attribute;
    }

    /// <summary>Finds only Swarm mode keys, so a typo is not mistaken for an engine label.</summary>
    public static NodeAttribute? FindPrefixed(string key) => IsPrefixed(key) ? Find(key) : null;

    public static string UnknownKeyMessage(string key) =>
        $"unknown key '{key}'; valid keys are node.id, node.hostname, node.ip, node.role, node.platform.os, "
        + "node.platform.arch, node.labels.NAME and engine.labels.NAME (the prefix of an engine label is optional)";

    public static bool IsPrefixed(string key) =>
        key.StartsWith("node.", StringComparison.OrdinalIgnoreCase)
        || key.StartsWith("engine.", StringComparison.OrdinalIgnoreCase);

    public static string CanonicalKey(string key)
    {
        if (!IsPrefixed(key))
            return key;
        foreach (var prefix in new[] { NodeLabels, EngineLabels })
            if (NameAfter(prefix, key) is { } name)
                return prefix + name;
        return key.ToLowerInvariant();
    }

    public string CanonicalValue(string value)
    {
        if (IsAddress && ValuePattern.IsLiteral(value))
            return IPAddress.TryParse(value, out var address) ? address.ToString() : value;
        var normalized = ValuePattern.IsLiteral(value) ? Normalize(value) : value;
        return IgnoresCase && !ValuePattern.IsRegex(value) ? normalized.ToLowerInvariant() : normalized;
    }

    private static NodeAttribute? Create(string key) => key.ToLowerInvariant() switch
    {
        "node.id" => new(static node => node.Id.Value),
        "node.hostname" => new(static node => node.Description.Hostname),
        "node.ip" => new(static node => node.Status.Address) { IsAddress = true },
        "node.role" => new(static node => node.Spec.Role == NodeRole.Manager ? "manager" : "worker")
        {
            IsSetByUser = true,
        },
        "node.platform.os" => new(static node => node.Description.Platform.Os),
        "node.platform.arch" => new(static node => node.Description.Platform.Architecture)
        {
            Normalize = Platforms.Normalize,
            Alias = static node => Platforms.Normalize(node.Description.Platform.Architecture),
        },
        _ when NameAfter(NodeLabels, key) is { } name =>
            new(node => node.Spec.Labels.GetValueOrDefault(name)) { IsSetByUser = true },
        _ when NameAfter(EngineLabels, key) is { } name => EngineLabel(name, ignoresCase: true),
        _ when IsPrefixed(key) => null,
        _ => key switch
        {
            "node" => new(static node => node.Id.Value)
            {
                IgnoresCase = false, Alias = static node => node.Description.Hostname,
            },
            "ostype" => new(static node => node.Description.Platform.Os) { IgnoresCase = false },
            _ => EngineLabel(key, ignoresCase: false),
        },
    };

    private static NodeAttribute EngineLabel(string name, bool ignoresCase) =>
        new(node => node.Description.EngineLabels.GetValueOrDefault(name)) { IgnoresCase = ignoresCase };

    private static string? NameAfter(string prefix, string key) =>
        key.Length > prefix.Length && key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)
            ? key[prefix.Length..]
            : null;
}
