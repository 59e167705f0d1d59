using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Kubernetes;

internal static class ApplyCommand
{
    public static CliCommand Build() => new(
        "apply", "Create or update objects from Kubernetes manifests, without waiting for their pods.", RunAsync)
    {
        Examples =
        [
            "swarmnet apply -f deployment.yaml -f service.yaml", "swarmnet apply -n shop -R -f manifests/",
            "kustomize build overlays/production | swarmnet apply -f -",
        ],
        Flags = [.. KubectlFlags.Create(), .. StackDocument.ImageOptions(defaultValue: ImageFlags.Changed)],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var dryRun = KubectlFlags.DryRunSuffix(cli);
        if (!cli.Has(KubectlFlags.Files))
            throw CliException.Usage("no manifests are specified", null, "Use -f FILE, -f FOLDER or -f -.");
        var manifests = KubectlFlags.ReadManifests(cli);
        var (groups, namespaces, targets) = await DeployRetrier.WithFreshPlanAsync(async () =>
        {
            var read = await TargetNamespaces.ReadAsync(cli, manifests, ct);
            var given = KubectlFlags.ByNamespace(cli, read.Current, manifests);
            var applied = given.Select(ns => AppliedNamespace.ForApply(cli, read, ns.Key, [.. ns])).ToList();
            AppliedNamespace.RejectSharedVolumes(applied, manifests);
            await AppliedNamespace.DeployAsync(read, applied, dryRun is not null, ct);
            return (given, applied, read);
        });
        foreach (var manifest in manifests)
        {
            var name = KubeName.Of(manifest);
            var outcome = KubectlFlags.IsSkippedHook(manifest)
                ? "skipped (Helm hook)"
                : namespaces.First(ns => groups[ns.Name].Contains(manifest)).OutcomeOf(name);
            cli.Out.WriteLine($"{name} {outcome}{dryRun}");
        }
        foreach (var ns in dryRun is null ? namespaces : [])
            await AccessRuleWait.ForAppliedAsync(targets.In(ns.Name), ct);
    }
}
