namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Builds nftables DNAT rules, and the load balancing expression that follows <c>dnat ip to</c>.</summary>
internal static class Balancing
{
    /// <summary>Clients hash to buckets, and each bucket maps to one task. This count keeps the rule small, and still
    /// gives the tasks nearly equal shares.</summary>
    private const int Buckets = 512;
    private const int LargeBuckets = 8192;
    private const int LargeServiceTasks = 64;

    /// <summary>The same on every node, so that a client gets the same task through each of them.</summary>
    private const string Seed = "0x736e";

    /// <summary>During a rule update, a packet may find the map empty. It is dropped, so the client retries.</summary>
    /// <param name="match">empty, or conditions with a trailing space</param>
    internal static string Dnat(string match, string ip, string to) => $"{match}dnat {ip} to {to}\n{match}drop";

    /// <param name="targets">addresses, each with its port when there is one; at least one</param>
    /// <param name="seed">selects the starting target, so that the nodes do not all start with the same task</param>
    internal static string RoundRobin(IReadOnlyList<string> targets, string seed)
    {
        if (targets.Count == 1)
            return targets[0];
        var start = (int)(StableHash.Of(seed) % (ulong)targets.Count);
        return $"numgen inc mod {targets.Count} map "
            + Map(targets.Count, at => targets[(start + at) % targets.Count]);
    }

    /// <summary>Rendezvous hashing by client address. Adding or removing a task moves only its own clients.</summary>
    /// <param name="family"><c>ip</c> or <c>ip6</c></param>
    /// <param name="suffix">follows each target without affecting the choice</param>
    internal static string BySource(IReadOnlyList<string> targets, string family, string suffix = "")
    {
        if (targets.Count == 1)
            return targets[0] + suffix;
        var buckets = targets.Count < LargeServiceTasks ? Buckets : LargeBuckets;
        var hashes = targets.Select(target => StableHash.Of(target)).ToArray();
        return $"jhash {family} saddr mod {buckets} seed {Seed} map " + Map(buckets, TargetOf);

        string TargetOf(int bucket)
        {
            var best = 0;
            for (var at = 1; at < hashes.Length; at++)
                if (Mix(hashes[at], bucket) > Mix(hashes[best], bucket))
                    best = at;
            return targets[best] + suffix;
        }
    }

    /// <summary>Wraps a single target in a map: nftables accepts <c>address . port</c> only as a map value.</summary>
    internal static string OnlyEndpoint(string target) => $"numgen inc mod 1 map {{ 0 : {target} }}";

    /// <summary>A condition, with a trailing space, that matches a fraction of the connections or clients.</summary>
    internal static string Share(int part, int total, bool bySource, string family) => bySource
        ? $"jhash {family} saddr mod {total} seed {Seed} < {part} "
        : $"numgen inc mod {total} < {part} ";

    private static ulong Mix(ulong hash, int bucket)
    {
        var mixed = (hash ^ (ulong)bucket) * 0xff51afd7ed558ccd;
        mixed = (mixed ^ (mixed >> 33)) * 0xc4ceb9fe1a85ec53;
        return mixed ^ (mixed >> 33);
    }

    private static string Map(int count, Func<int, string> target) =>
        $"{{ {string.Join(", ", Enumerable.Range(0, count).Select(at => $"{at} : {target(at)}"))} }}";
}
