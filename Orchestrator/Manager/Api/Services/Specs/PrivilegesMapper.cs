using System.Text;
using System.Text.Json;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class PrivilegesMapper
{
    private const string Field = "ContainerSpec.Privileges";
    private const int MaxLabelLength = 256;

    /// <returns>null if nothing is set, so that empty objects replace no task</returns>
    public static SecurityProfiles? FromDto(PrivilegesDto? dto)
    {
        if (dto is null)
            return null;
        if (dto.CredentialSpec.ValueKind == JsonValueKind.Object && dto.CredentialSpec.EnumerateObject().Any())
            throw ApiException.NotImplemented($"{Field}.CredentialSpec: credential specs exist only on Windows");
        var seccomp = dto.Seccomp?.Mode switch
        {
            null or "" => (SeccompMode?)null,
            SeccompDto.Default => SeccompMode.Default,
            SeccompDto.Unconfined => SeccompMode.Unconfined,
            SeccompDto.Custom => SeccompMode.Custom,
            var other => throw ApiException.Bad(
                $"{Field}.Seccomp.Mode: unknown mode '{other}': expected default, unconfined or custom"),
        };
        var profiles = new SecurityProfiles
        {
            Seccomp = seccomp,
            SeccompProfile = Profile(seccomp, dto.Seccomp?.Profile ?? []),
            AppArmor = dto.AppArmor?.Mode switch
            {
                null or "" => null,
                AppArmorDto.Default => AppArmorMode.Default,
                AppArmorDto.Disabled => AppArmorMode.Disabled,
                var other => throw ApiException.Bad(
                    $"{Field}.AppArmor.Mode: unknown mode '{other}': expected default or disabled"),
            },
            SeLinux = dto.SeLinuxContext is { } context ? Label(context) : null,
        };
        return profiles == new SecurityProfiles() ? null : profiles;
    }

    public static PrivilegesDto? ToDto(ContainerSpec spec) => spec is { NoNewPrivileges: false, Profiles: null }
        ? null
        : new PrivilegesDto
        {
            NoNewPrivileges = spec.NoNewPrivileges,
            Seccomp = spec.Profiles?.Seccomp is { } seccomp ? ToDto(seccomp, spec.Profiles.SeccompProfile) : null,
            AppArmor = spec.Profiles?.AppArmor is { } mode
                ? new() { Mode = mode == AppArmorMode.Disabled ? AppArmorDto.Disabled : AppArmorDto.Default }
                : null,
            SeLinuxContext = spec.Profiles?.SeLinux is { } label
                ? new()
                {
                    Disable = label.Disable, User = label.User, Role = label.Role, Type = label.Type,
                    Level = label.Level,
                }
                : null,
        };

    private static SeccompDto ToDto(SeccompMode mode, string profile) => mode switch
    {
        SeccompMode.Default => new() { Mode = SeccompDto.Default },
        SeccompMode.Unconfined => new() { Mode = SeccompDto.Unconfined },
        SeccompMode.Custom => new() { Mode = SeccompDto.Custom, Profile = Encoding.UTF8.GetBytes(profile) },
    };

    private static string Profile(SeccompMode? mode, byte[] profile)
    {
        if (mode != SeccompMode.Custom)
            return profile.Length == 0 ? "" : throw ApiException.Bad($"{Field}.Seccomp.Profile: requires Mode custom");
        return SeccompDto.Validate(profile) is { } problem
            ? throw ApiException.Bad($"{Field}.Seccomp.Profile: {problem}")
            : Encoding.UTF8.GetString(profile);
    }

    private static SeLinuxLabel? Label(SeLinuxContextDto dto)
    {
        var label = new SeLinuxLabel
        {
            User = Part(dto.User), Role = Part(dto.Role), Type = Part(dto.Type), Level = Part(dto.Level),
        };
        if (label == new SeLinuxLabel())
            return dto.Disable ? label with { Disable = true } : null;
        return dto.Disable
            ? throw ApiException.Bad($"{Field}.SELinuxContext: Disable excludes User, Role, Type and Level")
            : label;
    }

    private static string Part(string? text) =>
        text is null || (text.Length <= MaxLabelLength && text.All(c => c is > ' ' and <= '~'))
            ? text ?? ""
            : throw ApiException.Bad(
                $"{Field}.SELinuxContext: each part is at most {MaxLabelLength} ASCII characters without spaces");
}
