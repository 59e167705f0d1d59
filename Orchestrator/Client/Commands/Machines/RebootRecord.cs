using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Client.Commands.Machines;

internal enum RebootStep
{
    /// <summary>The node may be drained, and the user's command may have run.</summary>
    Started,

    /// <summary>The user's command has succeeded, and the reboot may have been requested.</summary>
    Rebooting,

    /// <summary>The host and the services are back, but other hosts of the run may remain.</summary>
    Done,
}

/// <summary>The progress of <c>machine reboot</c> on one host. The host stores it as one line before each step, so that
/// any computer can resume the run.</summary>
/// <param name="Availability">the node's, before the drain</param>
/// <param name="BootId">the kernel's, before the reboot</param>
/// <param name="CommandDigest">identifies the user's command, which may hold secrets</param>
internal sealed record RebootRecord(
    string NodeId, RebootStep Step, string Availability, string BootId, string CommandDigest, DateTimeOffset At)
{
    /// <summary>The node could not provide networks even before the drain.</summary>
    public bool HadNetworkError { get; init; }

    /// <summary>The running tasks of each service that was not ready even before the drain, by service ID.</summary>
    public IReadOnlyDictionary<string, ulong> Unready { get; init; } =
        new Dictionary<string, ulong>(StringComparer.Ordinal);

    public static string DigestOf(string? command) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(command ?? "")));

    /// <returns>null for an empty or damaged line</returns>
    public static RebootRecord? Parse(string line)
    {
        if (line.Split(' ') is not [var node, var stepText, var availability, var boot, var digest, var time,
                var networkText, .. var services]
            || !Enum.TryParse<RebootStep>(stepText, out var step) || !bool.TryParse(networkText, out var network)
            || !DateTimeOffset.TryParse(time, CultureInfo.InvariantCulture, DateTimeStyles.None, out var at))
            return null;
        var unready = new Dictionary<string, ulong>(StringComparer.Ordinal);
        foreach (var service in services)
            if (service.Split(':') is [var id, var text]
                && ulong.TryParse(text, CultureInfo.InvariantCulture, out var running))
                unready[id] = running;
        return new(node, step, availability, boot, digest, at) { HadNetworkError = network, Unready = unready };
    }

    public string Format() => string.Join(' ',
    [
        NodeId, $"{Step}", Availability, BootId, CommandDigest, At.ToString("O", CultureInfo.InvariantCulture),
        $"{HadNetworkError}", .. Unready.Select(service => $"{service.Key}:{service.Value}"),
    ]);
}
