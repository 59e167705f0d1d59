using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>The embedded files for setting up a host: a shell script, and the packages' systemd unit.</summary>
internal static class MachineFiles
{
    private const string DefaultCommand = "ExecStart=/usr/local/bin/swarmnet ";

    /// <summary>Digests of the settings of each version of the unit. Add one whenever the settings change.</summary>
    private static readonly string[] KnownUnits =
    [
        "98a78df5826acffa51374b9925432a30c990b600e5c35ec2e4c8230964482faa",
        "4b824bbb39105f4f39dc6c08cfa4fae9797cc7db5f0e6df079e23309595d0031",
        "c55b4f498c1af381ff7c43afc05bbb999727280a2518b24ec3b3e24d598e4a38",
        "cbb50a11480860ba6e33cf83b59819c0c89fa03f0214ef783deb792f10fdf998",
    ];

    public static string Script => Read("host.sh");

    public static string UnitFor(string binaryPath) =>
        Read("swarmnet.service").Replace(DefaultCommand, $"ExecStart={binaryPath} ", StringComparison.Ordinal);

    /// <summary>An edited unit may hold settings such as the data directory, so it must not be replaced.</summary>
    public static bool IsEdited(string unit, string binaryPath)
    {
        var settings = string.Concat(unit
            .Replace($"ExecStart={binaryPath} ", DefaultCommand, StringComparison.Ordinal).Split('\n')
            .Where(line => line is [not '#', ..]).Select(line => $"{line}\n"));
        return !KnownUnits.Contains(
            Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(settings))), StringComparer.Ordinal);
    }

    private static string Read(string name)
    {
        using var reader =
            new StreamReader(typeof(MachineFiles).Assembly.GetManifestResourceStream($"Machines/{name}")!);
        return reader.ReadToEnd();
    }
}
