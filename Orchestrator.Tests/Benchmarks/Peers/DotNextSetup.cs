using System.Globalization;
using System.Net;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>The command-line arguments of a DotNext member.</summary>
/// <param name="Directory">the group's directory, with one subdirectory per member</param>
/// <param name="Member">index of this member's port</param>
/// <param name="SnapshotEntries">log entries between snapshots</param>
internal sealed record DotNextSetup(string Directory, int Member, int SnapshotEntries, ImmutableArray<int> Ports)
{
    /// <summary>
    /// Outgoing connections use 127.0.0.1 and could take the port of a restarting member there.
    /// They cannot take ports on this address.
    /// </summary>
    public static readonly IPAddress Address = IPAddress.Parse("127.0.0.2");

    /// <summary>The socket for requests from tests.</summary>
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
