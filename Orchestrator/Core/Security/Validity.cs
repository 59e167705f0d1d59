using System.Globalization;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Core.Security;

/// <summary>A certificate's validity period. Both bounds are inclusive.</summary>
public readonly record struct Validity(DateTimeOffset NotBefore, DateTimeOffset NotAfter)
{
    public static Validity Of(X509Certificate2 certificate) =>
        new(certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());

    public bool Contains(DateTimeOffset now) => now >= NotBefore && now <= NotAfter;

    /// <summary>Renewal is due at 50-80 % of the lifetime. The jitter spreads out nodes that joined together, and the
    /// remaining lifetime covers a long manager outage.</summary>
    /// <param name="random">a random number in [0, 1), drawn once for each certificate</param>
    public DateTimeOffset RenewAt(double random) => NotBefore + ((NotAfter - NotBefore) * (0.5 + (0.3 * random)));

    public override string ToString() => $"{Text(NotBefore)} to {Text(NotAfter)}";

    public static string Text(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);
}
