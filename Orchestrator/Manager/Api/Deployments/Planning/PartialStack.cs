using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Reduces a stack to some of its services, and the objects that they use. Pure.</summary>
internal static class PartialStack
{
    public static DesiredNamespaceDto Of(DesiredNamespaceDto all, IEnumerable<string> named)
    {
        var selected = SelectedServices.Of(all.Services.Select(service => service.Spec), named);
        var specs = all.Services.Select(service => service.Spec).Where(spec => selected.Contains(spec.Name!)).ToList();
        var names = all.ServiceNames
            .Where(name => selected.Overlaps((name.Spec.Services ?? []).Select(SlotTargets.ServiceOf))).ToList();
        var networks = specs.SelectMany(spec => spec.TaskTemplate!.Networks ?? []).Select(network => network.Target)
            .Concat(names.Select(name => name.Spec.Network)).ToHashSet();
        var volumes = specs.SelectMany(spec => spec.Mounts()).Select(mount => mount.Source ?? "").ToList();
        var policies = all.BackupPolicies.Where(policy => volumes.Exists(
            volume => volume == policy.Spec.Volume || SlotTemplates.Matches(volume, policy.Spec.Volume))).ToList();
        var credentials = policies.Select(policy => policy.Spec.Repository)
            .SelectMany(one => new[] { one.PasswordSecret, one.AccessKeySecret, one.SecretKeySecret }).ToHashSet();
        return all with
        {
            Services = [.. all.Services.Where(service => selected.Contains(service.Spec.Name!))],
            ServiceNames = names,
            BackupPolicies = policies,
            Networks = [.. all.Networks.Where(network => networks.Contains(network.Name))],
            Secrets =
            [
                .. all.Secrets.Where(file =>
                    credentials.Contains(file.Name) || specs.Exists(spec => spec.UsesSecret(file.Name))),
            ],
            Configs =
            [
                .. all.Configs.Where(file =>
                    specs.Exists(spec => spec.ConfigNames().Contains(file.Name) || spec.UsesGatewayPage(file.Name))),
            ],
        };
    }
}
