using System.Net;
using System.Text;
using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The nftables entries that attach task interfaces to their networks, read from <c>nft -j list</c>.</summary>
internal sealed class AttachedSets
{
    internal const string From = "from";

    private readonly Dictionary<string, string> _chains = new(StringComparer.Ordinal);
    private readonly HashSet<SourceAddress> _sources = [];

    /// <summary>"from" maps an interface to its network's chain. "own4" and "own6" prevent spoofing: they list each
    /// interface's valid source addresses.</summary>
    internal static ImmutableArray<string> Names { get; } = [From, "own4", "own6"];

    /// <param name="listings">one for each of <see cref="Names"/></param>
    internal static AttachedSets Read(IEnumerable<string> listings)
    {
        var sets = new AttachedSets();
        foreach (var element in listings.SelectMany(Nftables.ElementsIn))
            sets.Add(element);
        return sets;
    }

    /// <summary>An idempotent nft script that removes deleted interfaces' elements, and adds missing ones.</summary>
    /// <param name="links">the existing interfaces by name, each with its ifalias, which encodes its attachment</param>
    internal string Changes(IReadOnlyDictionary<string, string> links)
    {
        var text = new StringBuilder();
        foreach (var (name, chain) in _chains.Where(entry => !links.ContainsKey(entry.Key)))
            Remove(From, $"\"{name}\"", $" : jump {chain}");
        var stale = _sources.Where(source => !links.ContainsKey(source.Interface)).ToArray();
        foreach (var source in stale)
            Remove($"own{source.Address.Version()}", $"\"{source.Interface}\" . {source.Address}");
        // The hairpin sets enable NAT for a task's calls to itself. Keep an address that another interface still uses.
        var inUse = _sources.Except(stale).Select(source => source.Address).ToHashSet();
        foreach (var address in stale.Select(source => source.Address).Except(inUse))
            Remove($"hairpin{address.Version()}", $"{address} . {address}");

        foreach (var (name, alias) in links)
            if (Attachment.Parse(alias) is { } attachment && !IsComplete(name, attachment))
                text.Append(new VethPair(name, "", 0, attachment).NftCommands());
        return text.ToString();

        // Deleting a missing element would abort the transaction, so each is added first.
        void Remove(string set, string key, string value = "") =>
            text.AppendLine($"add element inet sn {set} {{ {key}{value} }}")
                .AppendLine($"delete element inet sn {set} {{ {key} }}");
    }

    private bool IsComplete(string name, Attachment attachment) =>
        _chains.ContainsKey(name) && _sources.Contains(new SourceAddress(name, attachment.Address))
        && (attachment.Address6 is null || _sources.Contains(new SourceAddress(name, attachment.Address6)));

    /// <summary><c>["t1", {"jump": {"target": "net_1"}}]</c> or <c>{"concat": ["t1", "10.0.1.5"]}</c></summary>
    private void Add(JsonElement element)
    {
        if (element.ValueKind == JsonValueKind.Array)
            _chains[element[0].GetString()!] = element[1].GetProperty("jump").GetProperty("target").GetString()!;
        else
        {
            var pair = element.GetProperty("concat");
            _sources.Add(new SourceAddress(pair[0].GetString()!, IPAddress.Parse(pair[1].GetString()!)));
        }
    }

    private readonly record struct SourceAddress(string Interface, IPAddress Address);
}
