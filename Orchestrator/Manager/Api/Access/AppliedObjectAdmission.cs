using Orchestrator.Control.Access;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Access;

/// <summary>
/// A stored PersistentVolume or ResourceQuota takes effect with the permissions of the next user who runs apply.
/// Storing one therefore needs the permission for that effect.
/// </summary>
internal static class AppliedObjectAdmission
{
    /// <exception cref="ApiException">the caller must not make the changes</exception>
    public static void Admit(Caller caller, ImmutableArray<Change> changes)
    {
        foreach (var change in changes)
        {
            if (change.Value is not Config config)
                continue;
            var kind = config.Labels.GetValueOrDefault(AppliedLabels.Origin)?.Split('/')[0];
            if (kind == "PersistentVolume")
                Require(new Permission(Verb.Use, HostNeeds.Mount), Namespaces.FromStored(config.Namespace));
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
