using System.Text;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The name, tag or digest of an image selects its simulated behavior.</summary>
internal static class Images
{
    public const string Good = "good";

    /// <summary>Exits with code 0 after a while. As the only argument, it makes a good image do so.</summary>
    public const string Ends = "ends";

    /// <summary>Fails soon after its start.</summary>
    public const string Fails = "fails";

    /// <summary>Runs, but fails every request.</summary>
    public const string ServesErrors = "errors";

    /// <summary>Cannot be pulled.</summary>
    public const string Missing = "missing";

    public static bool Is(string image, string kind) =>
        image.StartsWith(kind, StringComparison.Ordinal) || image.EndsWith($":{kind}", StringComparison.Ordinal)
        || (image.Contains('@') && image.Contains(DigestPrefix(kind), StringComparison.Ordinal));

    /// <summary>A build of the name with the behavior <paramref name="kind"/>.</summary>
    public static string Built(string name, string kind, int number) =>
        $"{name}@{PushedReference.Mark($"{DigestPrefix(kind)[1..]}{number:000000}".PadRight(71, '0'))}";

    private static string DigestPrefix(string kind) => $"@sha256:{Convert.ToHexStringLower(Encoding.ASCII.GetBytes(kind))}";
}
