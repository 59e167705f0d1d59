using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>The mount options of a tmpfs other than its size and mode.</summary>
public static class TmpfsFlags
{
    private static readonly string[] Switches =
    [
        "exec", "noexec", "suid", "nosuid", "dev", "nodev", "atime", "noatime", "diratime", "nodiratime", "relatime",
        "norelatime", "strictatime", "nostrictatime",
    ];

    private static readonly string[] Numbers = ["uid", "gid", "nr_inodes"];

    /// <summary>For messages.</summary>
    public static string List => string.Join(", ", Numbers.Select(name => $"{name}=N").Concat(Switches));

    /// <param name="flag">such as <c>exec</c> or <c>uid=1000</c></param>
    public static bool IsValid(string flag) => flag.Split('=') switch
    {
        [var name] => Switches.Contains(name),
        [var name, { Length: > 0 and <= 10 } value] => Numbers.Contains(name) && value.All(char.IsAsciiDigit),
        _ => false,
    };

    /// <summary>The engine sets these flags on every tmpfs.</summary>
    public static bool IsDefault(string flag) => flag is "noexec" or "nosuid" or "nodev";
}
