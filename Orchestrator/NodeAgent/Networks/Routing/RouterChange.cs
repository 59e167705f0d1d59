using System.Text;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The commands, in order, that update the router: the node's network namespace for overlay traffic.</summary>
/// <param name="Forwarding">for <c>bridge -batch</c></param>
/// <param name="Routes">for <c>ip -batch</c>: addresses that connections may soon go to</param>
/// <param name="Rules">for <c>nft -f</c>: one transaction</param>
/// <param name="Cleanup">for <c>ip -force -batch</c>: removes unused entries, some of which may be gone</param>
/// <param name="RemovedChains">chains of removed networks, which can be deleted once no interface uses them</param>
internal sealed record RouterChange(
    string Forwarding, string Routes, string Rules, string Cleanup, ImmutableArray<string> RemovedChains)
{
    /// <summary>Limits the length of a batch line, because an error message quotes the whole line.</summary>
    private const int ElementsPerLine = 1000;

    internal static RouterChange Between(RouterState before, RouterState after)
    {
        var rules = new StringBuilder();
        foreach (var (name, text) in after.Chains)
            if (!before.Chains.TryGetValue(name, out var old) || old != text)
                AddChain(rules, name, text);
        AddElements(rules, "delete", before.Elements.Except(after.Elements));
        AddElements(rules, "add", after.Elements.Except(before.Elements));

        var removed = before.Chains.Keys.Where(name => !after.Chains.ContainsKey(name)).ToLookup(IsNetworkChain);
        foreach (var name in removed[false])
            rules.Append(DeleteChain(name));
        return new RouterChange(
            Adds(before.Forwarding, after.Forwarding), Adds(before.Routes, after.Routes), rules.ToString(),
            Deletes(before.Routes, after.Routes), [.. removed[true]]);
    }

    /// <summary>A full resync, as after a daemon start, which works whatever the router currently contains.</summary>
    /// <param name="chains">names of the existing chains</param>
    /// <param name="routes">the existing routes and addresses, each with its removal command</param>
    internal static RouterChange FromScratch(
        IReadOnlyCollection<string> chains, SortedDictionary<string, KernelEntry> routes, RouterState after)
    {
        var rules = new StringBuilder(RouterRules.Text());
        foreach (var (name, text) in after.Chains)
            AddChain(rules, name, text);
        foreach (var set in RouterRules.Sets)
            rules.Append($"flush {set.Kind} {set.Name}\n");
        AddElements(rules, "add", after.Elements);
        foreach (var name in chains.Where(name => IsServiceChain(name) && !after.Chains.ContainsKey(name)))
            rules.Append($"delete chain inet sn {name}\n");
        return new RouterChange(
            Adds([], after.Forwarding), Adds([], after.Routes), rules.ToString(), Deletes(routes, after.Routes),
            [.. chains.Where(name => IsNetworkChain(name) && !after.Chains.ContainsKey(name))]);
    }

    /// <summary>Removes a chain, for <c>nft -f</c>. Fails while the chain is referenced.</summary>
    internal static string DeleteChain(string chain) => $"flush chain inet sn {chain}\ndelete chain inet sn {chain}\n";

    private static bool IsNetworkChain(string chain) => chain.StartsWith("net_", StringComparison.Ordinal);

    /// <summary>The DNAT chains of virtual IPs, published ports, host ports and former tasks' addresses.</summary>
    private static bool IsServiceChain(string chain) =>
        chain.Split('_', 2)[0] is "vip" or "pub" or "here" or "former" && chain.Contains('_', StringComparison.Ordinal);

    private static void AddChain(StringBuilder text, string name, string rules)
    {
        text.Append($"add chain inet sn {name}\nflush chain inet sn {name}\n");
        foreach (var rule in rules.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            text.Append($"add rule inet sn {name} {rule}\n");
    }

    internal static void AddElements(StringBuilder text, string verb, IEnumerable<RuleElement> elements)
    {
        foreach (var set in elements.GroupBy(element => element.Set))
            foreach (var chunk in set.Chunk(ElementsPerLine))
                text.Append($"{verb} element {set.Key} {{ ")
                    .AppendJoin(", ", chunk.Select(element => verb == "add" ? $"{element}" : element.Key))
                    .Append(" }\n");
    }

    private static string Adds(
        SortedDictionary<string, KernelEntry> before, SortedDictionary<string, KernelEntry> after) =>
        string.Concat(after
            .Where(entry => !before.TryGetValue(entry.Key, out var old) || old != entry.Value)
            .Select(entry => entry.Value.Create + "\n"));

    private static string Deletes(
        SortedDictionary<string, KernelEntry> before, SortedDictionary<string, KernelEntry> after) =>
        string.Concat(before
            .Where(entry => !after.ContainsKey(entry.Key))
            .Select(entry => entry.Value.Delete + "\n"));
}
