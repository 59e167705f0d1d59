using System.Text;

namespace Orchestrator.Client.Stacks;

/// <summary>Docker's syntax of <c>--security-opt</c> and <c>security_opt</c>.</summary>
internal sealed class SecurityOptions(PrivilegesDto? privileges = null, string appArmorProfile = "")
{
    public const string Syntax =
        "no-new-privileges, seccomp=default|unconfined|FILE, apparmor=default|unconfined|NAME, "
        + "label=disable or label=user|role|type|level:VALUE";

    public const string AllCapabilities = "ALL";

    private const string NoNewPrivileges = "no-new-privileges";

    private readonly PrivilegesDto _privileges = privileges ?? new PrivilegesDto();

    public PrivilegesDto? Privileges =>
        _privileges is { NoNewPrivileges: not true, Seccomp: null, AppArmor: null, SeLinuxContext: null }
            ? null
            : _privileges with { NoNewPrivileges = _privileges.NoNewPrivileges ?? false };

    /// <summary>Docker's API has no field for it, so it is a service option. Empty for none.</summary>
    public string AppArmorProfile { get; private set; } = appArmorProfile;

    public static string NormalizeCapability(string name)
    {
        var upper = name.ToUpperInvariant();
        return upper == AllCapabilities || upper.StartsWith("CAP_", StringComparison.Ordinal) ? upper : $"CAP_{upper}";
    }

    /// <returns>the path in <c>seccomp=FILE</c>; null for any other option</returns>
    public static string? ProfilePath(string option) => Split(option) is ["seccomp", var value]
        && value is not ("" or SeccompDto.Default or "builtin" or SeccompDto.Unconfined) ? value : null;

    /// <summary>Includes the options that <see cref="Add"/> does not know, but that only lift a restriction.</summary>
    public static bool IsKnownToDocker(string option) => Split(option)[0]
        is NoNewPrivileges or "seccomp" or "apparmor" or "label" or "systempaths" or "writable-cgroups";

    /// <param name="readText">returns null for a file whose problem is already reported</param>
    /// <returns>false if the option is unknown</returns>
    /// <exception cref="FormatException">the option is known, but its value is not valid</exception>
    public bool Add(string option, Func<string, string?> readText)
    {
        switch (Split(option))
        {
            case [NoNewPrivileges] or [NoNewPrivileges, "true"]:
                _privileges.NoNewPrivileges = true;
                return true;
            case [NoNewPrivileges, "false"]:
                _privileges.NoNewPrivileges = false;
                return true;
            case ["seccomp", { Length: > 0 } value]:
                _privileges.Seccomp = ProfilePath(option) is { } path
                    ? Custom(path, readText(path))
                    : new() { Mode = value == SeccompDto.Unconfined ? value : SeccompDto.Default };
                return true;
            case ["apparmor", { Length: > 0 } value]:
                _privileges.AppArmor = value switch
                {
                    "unconfined" => new() { Mode = AppArmorDto.Disabled },
                    AppArmorDto.Default or "docker-default" => new() { Mode = AppArmorDto.Default },
                    _ => null,
                };
                AppArmorProfile = _privileges.AppArmor is null ? value : "";
                return true;
            case ["label", var value]:
                _privileges.SeLinuxContext = WithLabel(_privileges.SeLinuxContext ?? new(), value);
                return true;
            case [NoNewPrivileges or "seccomp" or "apparmor" or "label", ..]:
                throw new FormatException($"expected {Syntax}");
            default:
                return false;
        }
    }

    /// <param name="option">the name of an option; a value after it is ignored</param>
    /// <returns>false if the option was not set</returns>
    public bool Remove(string option)
    {
        var before = (Privileges, AppArmorProfile);
        switch (Split(option)[0])
        {
            case NoNewPrivileges: _privileges.NoNewPrivileges = false; break;
            case "seccomp": _privileges.Seccomp = null; break;
            case "apparmor": (_privileges.AppArmor, AppArmorProfile) = (null, ""); break;
            case "label": _privileges.SeLinuxContext = null; break;
        }

        return before != (Privileges, AppArmorProfile);
    }

    /// <summary>Docker also accepts a colon between name and value.</summary>
    private static string[] Split(string option) => option.Split(['=', ':'], 2);

    private static SeccompDto? Custom(string path, string? text)
    {
        if (text is null)
            return null;
        // Normalize line endings, so that a different checkout does not cause the tasks to be replaced.
        var profile = Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\n"));
        return SeccompDto.Validate(profile) is { } problem
            ? throw new FormatException($"{path}: {problem}")
            : new SeccompDto { Mode = SeccompDto.Custom, Profile = profile };
    }

    private static SeLinuxContextDto WithLabel(SeLinuxContextDto context, string text) => text.Split(':', 2) switch
    {
        ["disable"] => new() { Disable = true },
        ["user", { Length: > 0 } value] => context with { User = value, Disable = false },
        ["role", { Length: > 0 } value] => context with { Role = value, Disable = false },
        ["type", { Length: > 0 } value] => context with { Type = value, Disable = false },
        ["level", { Length: > 0 } value] => context with { Level = value, Disable = false },
        _ => throw new FormatException("expected label=disable or label=user|role|type|level:VALUE"),
    };
}
