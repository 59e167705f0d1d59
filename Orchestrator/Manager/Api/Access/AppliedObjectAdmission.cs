using Orchestrator.Control.Access;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Storing a PersistentVolume or ResourceQuota needs the permission for its effect.</summary>
/// <remarks>It takes effect later, with the permissions of the next user who runs apply.</remarks>
internal static class AppliedObjectAdmission
{
    public static void Admit(Caller caller, ImmutableArray<Change> changes)
    {
        foreach (var change in changes)
        {
            if (change.Value is not Config config)
                continue;
            var kind = config.Labels.GetValueOrDefault(AppliedLabels.Origin)?.Split('/')[0];
            if (kind == "PersistentVolume")
                Require(new Permission(Verb.Use, HostPermissions.Mount), Namespaces.FromStored(config.Namespace));
            else if (kind == "ResourceQuota")
                Require(new Permission(Verb.Update, "namespace"), Namespaces.All);

            void Require(Permission permission, string ns)
            {
                if (!caller.Has(permission, ns))
                    throw ApiException.Forbidden($"{caller.DenialMessage(permission, ns)}: needed to apply a {kind}");
            }
        }
    }
}
