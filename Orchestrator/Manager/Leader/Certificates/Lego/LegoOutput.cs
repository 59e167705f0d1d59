using System.Globalization;
using System.Text.RegularExpressions;
using Orchestrator.Control.Certificates;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Manager.Leader.Certificates.Lego;

internal static partial class LegoOutput
{
    private const int MaxLength = 800;

    /// <summary>Debian's build of lego 4 has no version number.</summary>
    [GeneratedRegex(@"^lego version v?[5-9]\.")]
    public static partial Regex Version5 { get; }

    /// <summary>The time at the start of a log entry. An entry may have several lines.</summary>
    [GeneratedRegex(@"^\d{4}[/-]\d\d[/-]\d\d[ T]\S+ ", RegexOptions.Multiline)]
    private static partial Regex EntryStart { get; }

    [GeneratedRegex(@"[\s\p{C}]+")]
    private static partial Regex Spaces { get; }

    [GeneratedRegex(@"urn:ietf:params:acme:error:(\w+)")]
    private static partial Regex ProblemType { get; }

    /// <summary>lego does not print Retry-After, but Let's Encrypt repeats the time in its message.</summary>
    [GeneratedRegex(@"retry after (\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d)")]
    private static partial Regex RetryTime { get; }

    /// <param name="manager">the name of the host that ran lego</param>
    public static AcmeException FailureOf(
        ProgramOutcome outcome, DnsCredentials credentials, string manager, DateTimeOffset now)
    {
        var (code, output, errors) = outcome;
        if (code == HostProgram.NotFound)
            return new($"lego is not installed on the leader, {manager}: install a current release on every "
                + "manager, from https://go-acme.github.io/lego") { IsTransient = true };
        var entry = EntryStart.Split($"{output}\n{errors}")[^1];
        var text = string.Concat(Spaces.Replace(credentials.Redact(entry), " ").Trim().Take(MaxLength));
        if (entry.Contains("unrecognized DNS provider", StringComparison.Ordinal))
            text += "; see 'lego dnshelp': Debian's build lacks some providers of https://go-acme.github.io/lego";
        var type = ProblemType.Match(entry).Groups[1].Value;
        var hasTime = DateTimeOffset.TryParse(
            RetryTime.Match(entry).Groups[1].Value, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal,
            out var retryAt);
        return new AcmeException($"lego on {manager} exited with code {code}: {text}")
        {
            Type = type, RetryAfter = hasTime ? retryAt - now : null, IsTransient = type is "" or "serverInternal",
        };
    }
}
