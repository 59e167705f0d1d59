using Orchestrator.Control.Access;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Prevents privilege escalation through <c>swarmnet apply</c>, which stores PersistentVolumes and
/// ResourceQuotas as configs. They take effect later, with the permissions of the next user who runs apply. The user
/// who stores one must therefore have the permission to mount host paths, or to change quotas.</summary>
internal static class AppliedObjectAdmission
{
    public static void Admit(Caller caller, ImmutableArray<Change> changes)
    {
        foreach (var config in changes.Select(change => change.Value).OfType<Config>())
        {
            var kind = config.Labels.GetValueOrDefault(AppliedLabels.Origin)?.Split('/')[0]; // the label is Kind/name
            if (kind is not ("PersistentVolume" or "ResourceQuota"))
                continue;
            var (permission, ns) = kind == "PersistentVolume"
                ? (new Permission(Verb.Use, HostPermissions.Mount), Namespaces.FromStored(config.Namespace))
                : (new Permission(Verb.Update, "namespace"), Namespaces.All);
            if (!caller.Has(permission, ns))
                throw ApiException.Forbidden($"{caller.DenialMessage(permission, ns)}: needed to apply a {kind}");
        }
    }
}
