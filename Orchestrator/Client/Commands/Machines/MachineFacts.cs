using System.Globalization;
using System.Net;
using System.Text;

namespace Orchestrator.Client.Commands.Machines;

/// <param name="Interface">empty on a host without the program <c>ip</c></param>
internal sealed record MachineAddress(IPAddress Address, string Interface)
{
    public override string ToString() => Interface.Length == 0 ? $"{Address}" : $"{Address} on {Interface}";
}

/// <summary>Parses the output of the host script's function <c>facts</c>. Absent facts are empty or null.</summary>
internal sealed class MachineFacts(string report, DateTimeOffset receivedAt)
{
    private readonly ILookup<string, string> _values = report.Split('\n').Select(line => line.Split('=', 2))
        .Where(pair => pair.Length == 2)
        .ToLookup(pair => pair[0], pair => string.Concat(pair[1].Where(c => !char.IsControl(c))).Trim());

    public string Hostname => Text("hostname");

    public string Os => Text("os");

    public string Distribution => Text("distribution") is { Length: > 0 } name ? name : Os;

    public Version? Kernel => VersionIn(Text("kernel"));

    /// <summary>As Debian and Docker name it.</summary>
    public string Architecture => Text("architecture") switch
    {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        var other => other,
    };

    public Version? Glibc => Text("libc").Split(' ') is ["glibc", var version] ? VersionIn(version) : null;

    /// <summary>The installed version, or else that of the distribution's package.</summary>
    public Version? Restic => VersionIn(Text("restic")) ?? VersionIn(Text("restic-package"));

    /// <summary>The account that was given the daemon's socket.</summary>
    public long? AccessUid => Number("access");

    /// <summary><c>locked</c>, <c>interrupted</c> or empty.</summary>
    public string Dpkg => Text("dpkg");

    public long? FreeForBinary => Number("free-binary") * 1024;

    public long? FreeForData => Number("free-data") * 1024;

    public string BinaryPath => Text("binary");

    public string BinaryDigest => Text("binary-digest");

    /// <summary>The digest of the running daemon's executable; empty if the service is not running.</summary>
    public string RunningDigest => Text("running-digest");

    public string UnitPath => Text("unit");

    /// <summary>systemd's load state, such as <c>loaded</c>, <c>not-found</c> or <c>masked</c>.</summary>
    public string UnitState => Text("unit-state");

    public string UnitText => DecodeBase64(Text("unit-text"));

    /// <summary>Changes with each start of the kernel.</summary>
    public string BootId => Text("boot");

    public RebootRecord? Reboot => RebootRecord.Parse(Text("reboot"));

    /// <summary>Seconds by which the host's clock is ahead of this computer's.</summary>
    public long? ClockAhead => Number("time") - receivedAt.ToUnixTimeSeconds();

    public IReadOnlyList<MachineAddress> Addresses =>
    [
        .. _values["address"].Select(line => line.Split(' '))
            .Select(words => IPAddress.TryParse(words[0], out var address)
                ? new MachineAddress(address, words.ElementAtOrDefault(1) ?? "")
                : null)
            .OfType<MachineAddress>(),
    ];

    /// <param name="feature">a program, or a word that the host script defines</param>
    public bool Has(string feature) => _values["has"].Contains(feature, StringComparer.Ordinal);

    /// <summary>Reads the leading numbers of a text such as <c>6.1.0-18-amd64</c>.</summary>
    public static Version? VersionIn(string text) => Version.TryParse(
        string.Concat(text.TakeWhile(c => char.IsAsciiDigit(c) || c == '.')).TrimEnd('.'), out var read) ? read : null;

    private static string DecodeBase64(string text)
    {
        var bytes = new byte[text.Length];
        return Convert.TryFromBase64String(text, bytes, out var length)
            ? Encoding.UTF8.GetString(bytes, 0, length)
            : "";
    }

    private string Text(string key) => _values[key].LastOrDefault() ?? "";

    private long? Number(string key) =>
        long.TryParse(Text(key), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
