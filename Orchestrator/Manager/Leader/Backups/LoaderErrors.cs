using System.Text.RegularExpressions;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Classifies the failures of a preset's restore command. Pure.</summary>
internal static partial class LoaderErrors
{
    /// <summary>A preset exits with this code (EX_TEMPFAIL) if the server needs its peers.</summary>
    private const int NeedsPeersCode = 75;

    public static bool NeedsNetwork(int? exitCode, string error) =>
        exitCode == NeedsPeersCode || NoNetwork().IsMatch(error);

    /// <summary>What the C library reports to a server that contacts another host, as for a foreign table.</summary>
    [GeneratedRegex("Network (is )?unreachable|Temporary failure in name resolution|could not translate host name")]
    private static partial Regex NoNetwork();
}
