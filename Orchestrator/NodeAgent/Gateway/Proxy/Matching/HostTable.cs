namespace Orchestrator.NodeAgent.Gateway.Proxy.Matching;

/// <summary>Values by host name or by wildcard, ignoring case. A wildcard matches exactly one label.</summary>
internal sealed class HostTable<T>
    where T : class
{
    private readonly Dictionary<string, T>.AlternateLookup<ReadOnlySpan<char>> _exact = NewLookup();

    /// <summary>Keyed by the name after <c>*.</c></summary>
    private readonly Dictionary<string, T>.AlternateLookup<ReadOnlySpan<char>> _wildcards = NewLookup();

    public HostTable(IEnumerable<(string Host, T Value)> entries)
    {
        foreach (var (host, value) in entries)
            if (host is ['*', '.', .. var parent])
                _wildcards.Dictionary[parent] = value;
            else
                _exact.Dictionary[host] = value;
    }

    /// <summary>A Host header or a TLS server name, without its port and final dot.</summary>
    public static ReadOnlySpan<char> NameOf(ReadOnlySpan<char> authority)
    {
        var colon = authority.IndexOf(':');
        var name = colon < 0 ? authority : authority[..colon];
        return name.EndsWith('.') ? name[..^1] : name;
    }

    public T? Exact(ReadOnlySpan<char> name) => _exact.TryGetValue(name, out var value) ? value : null;

    public T? Wildcard(ReadOnlySpan<char> name) =>
        name.IndexOf('.') is > 0 and var dot && _wildcards.TryGetValue(name[(dot + 1)..], out var value) ? value : null;

    private static Dictionary<string, T>.AlternateLookup<ReadOnlySpan<char>> NewLookup() =>
        new Dictionary<string, T>(StringComparer.OrdinalIgnoreCase).GetAlternateLookup<ReadOnlySpan<char>>();
}
