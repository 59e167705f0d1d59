using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>Schedules a renewal in the window that the CA suggests (ACME Renewal Info, RFC 9773). Pure.</summary>
internal static class RenewalWindows
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromHours(6);
    private static readonly TimeSpan MinPeriod = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxPeriod = TimeSpan.FromDays(1);

    /// <summary>Keeps a CA whose windows are always in the past from causing one order after another.</summary>
    private static readonly TimeSpan MinAge = TimeSpan.FromHours(1);

    /// <returns>null if the certificate has no authority key identifier</returns>
    public static string? IdOf(IssuedCertificate certificate)
    {
        using var leaf = X509Certificate2.CreateFromPem(certificate.Chain);
        return leaf.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier is { } key
            ? $"{Base64Url.EncodeToString(key.Span)}.{Base64Url.EncodeToString(leaf.SerialNumberBytes.Span)}"
            : null;
    }

    /// <summary>Picks a random renewal time in the suggested window, unless the current one is in it.</summary>
    /// <param name="response">null if the request failed</param>
    /// <param name="random">in [0, 1)</param>
    public static IssuedCertificate Apply(
        DomainCertificate record, AcmeResponse? response, double random, DateTimeOffset now)
    {
        var period = Math.Clamp((response?.RetryAfter ?? CheckPeriod).Ticks, MinPeriod.Ticks, MaxPeriod.Ticks);
        var current = record.Current! with { RenewalCheckAt = now.AddTicks(period) };
        var window = response?.Json["suggestedWindow"] ?? default;
        if (TimeOf(window["start"]) is not { } start || TimeOf(window["end"]) is not { } end || end <= start)
            return current;
        if (current.HasRenewalWindow && current.RenewAt >= start && current.RenewAt <= end)
            return current;
        var lifetime = current.NotAfter - current.NotBefore;
        var latest = current.NotAfter - lifetime / 10; // leaves time for retries
        var minAge = TimeSpans.Min(MinAge, lifetime / 3); // less for a short-lived certificate
        var earliest = record.Attempts.IsEmpty ? now : record.Attempts[^1] + minAge; // counted from the last order
        var chosen = start + (end - start) * random;
        chosen = chosen > latest ? latest : chosen;
        return current with { RenewAt = chosen < earliest ? earliest : chosen, HasRenewalWindow = true };
    }

    private static DateTimeOffset? TimeOf(AcmeJson value) => DateTimeOffset.TryParse(
        value.Text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
        ? time.ToUniversalTime()
        : null;
}
