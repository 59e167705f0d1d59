using System.Globalization;
using System.Net;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>What a member of a DotNext group is told on its command line.</summary>
/// <param name="Directory">of the group; each member has one of its own in it</param>
/// <param name="Member">which of the ports is its own</param>
/// <param name="SnapshotEntries">after so many entries it takes a snapshot</param>
internal sealed record DotNextSetup(string Directory, int Member, int SnapshotEntries, ImmutableArray<int> Ports)
{
    /// <summary>
    /// Connections go out from 127.0.0.1 and may take any free port there, also that of a member that is just being
    /// started again; here they cannot.
    /// </summary>
    public static readonly IPAddress Address = IPAddress.Parse("127.0.0.2");

    /// <summary>Where it answers tests.</summary>
    public string Socket => Path.Combine(Directory, $"s{Member}");

    public string Data => Path.Combine(Directory, $"m{Member}");

    public string[] Arguments =>
        [Directory, .. new[] { Member, SnapshotEntries }.Concat(Ports).Select(number => $"{number}")];

    public static DotNextSetup Parse(string[] arguments)
    {
        var numbers = arguments.Skip(1).Select(number => int.Parse(number, CultureInfo.InvariantCulture)).ToArray();
        return new DotNextSetup(arguments[0], numbers[0], numbers[1], [.. numbers[2..]]);
    }
}
