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
        Flags = [.. KubectlFlags.Create(), .. StackImages.Flags(defaultValue: ImageFlags.Changed)],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var dryRun = KubectlFlags.DryRunSuffix(cli);
        if (!cli.Has(KubectlFlags.Files))
            throw CliException.Usage("no manifests are specified", null, "Use -f FILE, -f FOLDER or -f -.");
        var manifests = KubectlFlags.ReadManifests(cli);
        var targets = await TargetNamespaces.ReadAsync(cli, ct);
        var groups = KubectlFlags.ByNamespace(cli, targets.Current, manifests);
        var namespaces = new List<AppliedNamespace>();
        foreach (var given in groups)
            namespaces.Add(await AppliedNamespace.PreviewApplyAsync(cli, targets, given.Key, [.. given], ct));
        AppliedNamespace.RejectSharedVolumes(namespaces, manifests);
        await AppliedNamespace.DeployAsync(namespaces, dryRun is not null, ct);
        foreach (var manifest in manifests)
        {
            var name = KubeName.Of(manifest);
            var outcome = KubectlFlags.IsSkippedHook(manifest)
                ? "skipped (Helm hook)"
                : namespaces.First(ns => groups[ns.Deploy.Name].Contains(manifest)).OutcomeOf(name);
            cli.Out.WriteLine($"{name} {outcome}{dryRun}");
        }
    }
}
