using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>The security settings that need <see cref="AgentCapabilities.MultiTenancy"/> (namespace support).</summary>
public static class SecurityFeatures
{
    /// <summary>The first feature of the spec that an agent of version 0.2 or earlier would ignore.</summary>
    public static string? FirstOf(ServiceSpec spec, HostRestrictions restrictions)
    {
        if (spec.Template.Container.Profiles is not null || ServiceOptions.AppArmorProfile.Of(spec).Length > 0)
            return "seccomp, AppArmor and SELinux settings";
        if (HostAccessSetting.RequiredBy(spec.Labels) != AgentCapabilities.None)
            return "privileged tasks, devices and host PID";
        if (ServiceOptions.ServiceAccount.Of(spec).Length > 0)
            return "service accounts";
        return restrictions != HostRestrictions.None ? "services of users without host permissions" : null;
    }
}
