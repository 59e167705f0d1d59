using System.Globalization;

namespace Orchestrator.Core.Model;

/// <summary>Consecutive ports of one protocol.</summary>
public readonly record struct PortSpan(PortProtocol Protocol, int First, int Last)
{
    public string Numbers(char separator = '-') => First == Last ? $"{First}" : $"{First}{separator}{Last}";

    public override string ToString() => $"{Numbers()}/{ProtocolName.Of(Protocol)}";
}

/// <summary>An immutable set of ports with their protocols. Its text is such as <c>80/tcp,9000-9010/udp</c>.</summary>
public sealed class PortSet
{
    public const int LastPort = ushort.MaxValue;

    /// <summary>A port's key is its protocol times this, plus its number. Port 0 is never in a set, so no span of
    /// keys crosses from one protocol to the next.</summary>
    private const int KeysPerProtocol = LastPort + 1;

    /// <summary>Ascending. Each pair is the first key of a span, and the key after its last.</summary>
    private readonly int[] _edges;

    private PortSet(int[] edges) => _edges = edges;

    public static PortSet Empty { get; } = new([]);

    public static PortSet All { get; } = OfNumbers(1, LastPort);

    public bool IsEmpty => _edges.Length == 0;

    public IEnumerable<PortSpan> Spans => _edges.Chunk(2).Select(pair => new PortSpan(
        (PortProtocol)(pair[0] / KeysPerProtocol), pair[0] % KeysPerProtocol, (pair[1] - 1) % KeysPerProtocol));

    /// <summary>Numbers outside of 1 to <see cref="LastPort"/> are left out.</summary>
    public static PortSet Of(PortProtocol protocol, long first, long last)
    {
        (first, last) = (Math.Max(first, 1), Math.Min(last, LastPort));
        var offset = (int)protocol * KeysPerProtocol;
        return first > last ? Empty : new([offset + (int)first, offset + (int)last + 1]);
    }

    /// <summary>The published numbers; empty for a port that has none yet.</summary>
    public static PortSet Of(PortConfig port) =>
        Of(port.Protocol, port.Published, Math.Max(port.Published, port.PublishedEnd));

    /// <summary>These numbers in every protocol.</summary>
    public static PortSet OfNumbers(long first, long last) =>
        UnionOf(Enum.GetValues<PortProtocol>().Select(protocol => Of(protocol, first, last)));

    public static PortSet UnionOf(IEnumerable<PortSet> sets) => sets.Aggregate(Empty, (all, set) => all.Union(set));

    /// <summary>A port without a protocol is a TCP port.</summary>
    /// <returns>null if the text is invalid</returns>
    public static PortSet? Parse(string text)
    {
        var all = Empty;
        foreach (var item in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var parts = item.Split('/', 2);
            var ends = parts[0].Split('-', 2);
            if (ProtocolName.Parse(parts.ElementAtOrDefault(1) ?? "tcp") is not { } protocol
                || Number(ends[0]) is not { } first || Number(ends[^1]) is not { } last || first > last)
                return null;
            all = all.Union(Of(protocol, first, last));
        }
        return all;

        static int? Number(string digits) =>
            ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
                ? number
                : null;
    }

    public PortSet Union(PortSet other) => Combine(other, static (here, there) => here || there);

    public PortSet Intersect(PortSet other) => Combine(other, static (here, there) => here && there);

    public PortSet Except(PortSet other) => Combine(other, static (here, there) => here && !there);

    public override string ToString() => string.Join(',', Spans);

    private PortSet Combine(PortSet other, Func<bool, bool, bool> includes)
    {
        var edges = new List<int>();
        var (here, there) = (0, 0); // the edges passed so far: an odd count is inside a span
        while (here < _edges.Length || there < other._edges.Length)
        {
            var key = Math.Min(EdgeAt(here), other.EdgeAt(there));
            here += EdgeAt(here) == key ? 1 : 0;
            there += other.EdgeAt(there) == key ? 1 : 0;
            if (includes(here % 2 == 1, there % 2 == 1) != (edges.Count % 2 == 1))
                edges.Add(key);
        }
        return new([.. edges]);
    }

    private int EdgeAt(int index) => index < _edges.Length ? _edges[index] : int.MaxValue;
}
