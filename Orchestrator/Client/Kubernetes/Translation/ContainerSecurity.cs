using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>The security context of a container, which overrides that of its pod.</summary>
internal static class ContainerSecurity
{
    public static void Apply(Field context, Field pod, ContainerSpecDto spec, OptionSet options)
    {
        var (user, group) = (Inherited("runAsUser").Number, Inherited("runAsGroup").Number);
        if (group is not null)
            spec.User = user is null ? $"-:{group}" : $"{user}:{group}";
        else if (user is not null)
            spec.User = $"{user}";
        options.SetFlag(ContainerOptions.RunAsNonRoot, Inherited("runAsNonRoot"));
        if (user == 0 && Inherited("runAsNonRoot").IsTrue)
            Inherited("runAsUser").Error("0 contradicts runAsNonRoot");
        if (pod["supplementalGroups"].Items is [_, ..] groups)
            spec.Groups = [.. groups.Select(gid => $"{gid.Number!.Value}")];
        spec.ReadOnly = context["readOnlyRootFilesystem"].IsTrue;
        spec.CapabilityAdd = Capabilities(context["capabilities"]["add"]);
        spec.CapabilityDrop = Capabilities(context["capabilities"]["drop"]);
        options.SetFlag(ServiceOptions.Privileged, context["privileged"]);
        if (context["privileged"].IsTrue)
            context["privileged"].Warn("tasks run only on nodes whose daemon has --allow-host-access privileged");
        var privileges = new PrivilegesDto
        {
            NoNewPrivileges = context["allowPrivilegeEscalation"].Flag == false,
            Seccomp = Seccomp(Inherited("seccompProfile")),
            AppArmor = AppArmor(Inherited("appArmorProfile"), options),
            SeLinuxContext = SeLinux(Inherited("seLinuxOptions")),
        };
        // As in Kubernetes, a privileged container is not confined by any profile.
        if (context["privileged"].IsTrue)
        {
            (privileges.Seccomp, privileges.AppArmor, privileges.SeLinuxContext) = (null, null, null);
            options.Labels.Remove(ServiceOptions.AppArmorProfile.Label);
        }
        if (privileges is not { NoNewPrivileges: false, Seccomp: null, AppArmor: null, SeLinuxContext: null })
            spec.Privileges = privileges;

        Field Inherited(string key)
        {
            var shared = pod[key];
            // An overridden field gets no warning, because Kubernetes ignores it too.
            shared.MarkRead(shared.Entries.Select(entry => entry.Key));
            return context[key].Exists ? context[key] : shared;
        }
    }

    private static string[]? Capabilities(Field names) =>
        names.Texts is [_, ..] texts ? [.. texts.Select(SecurityOptions.NormalizeCapability)] : null;

    private static SeccompDto? Seccomp(Field profile)
    {
        if (profile["type"].Text == "Localhost")
            profile["type"].Error("Localhost is not supported: use RuntimeDefault");
        return profile["type"].Text is { } type
            ? new SeccompDto { Mode = type == "Unconfined" ? SeccompDto.Unconfined : SeccompDto.Default }
            : null;
    }

    private static AppArmorDto? AppArmor(Field profile, OptionSet options)
    {
        if (profile["type"].Text == "Localhost")
            options.Set(ServiceOptions.AppArmorProfile, profile["localhostProfile"].Text ?? "", profile);
        return profile["type"].Text switch
        {
            "RuntimeDefault" => new AppArmorDto { Mode = AppArmorDto.Default },
            "Unconfined" => new AppArmorDto { Mode = AppArmorDto.Disabled },
            _ => null,
        };
    }

    private static SeLinuxContextDto? SeLinux(Field label) => label.Entries.Any(entry => entry.Field.Text is not null)
        ? new SeLinuxContextDto
        {
            User = label["user"].Text ?? "", Role = label["role"].Text ?? "", Type = label["type"].Text ?? "",
            Level = label["level"].Text ?? "",
        }
        : null;
}
