using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the images of a stack with the local Docker engine, and pushes them to the nodes.</summary>
internal static class StackBuild
{
    public const string FlagName = "--build";

    /// <inheritdoc cref="ComposeInput.Namespace"/>
    public static async Task<string> NamespaceAsync(Invocation run, CancellationToken ct)
    {
        try
        {
            var name = await TargetNamespaces.CurrentAsync(run, ct);
            return name == TargetNamespaces.Default ? "" : name;
        }
        catch (CliException e) when (LegacyErrors.IsUnknownRoute(e))
        {
            return ""; // a manager without namespaces
        }
    }

    public static async Task RunAsync(Invocation run, StackPlan plan, CancellationToken ct)
    {
        var builds = plan.Services.Where(service => service.Build is not null)
            .DistinctBy(service => service.Build!.Image).ToList();
        if (builds.Count == 0)
        {
            run.Error.WriteLine($"Warning: {FlagName} has no effect: no service has a build section");
            return;
        }
        await ImageCommands.RequireSupportAsync(run, ct);
        // A failed build must leave the cluster unchanged, so all builds precede the first push.
        await using var output = run.Context.OpenErrorOutput();
        foreach (var (key, build) in builds.Select(service => (service.Key, service.Build!)))
        {
            string[] quiet = run.IsOn("--quiet") ? ["--quiet"] : [];
            if (await run.Context.RunDocker(["build", .. quiet, .. build.Arguments], output, ct) != 0)
                throw new CliException(ExitCode.Failed, $"building service {key} failed, so nothing was deployed");
        }
        foreach (var tag in builds.Select(service => service.Build!.Image))
        {
            using var source = await ImageSource.FromEngineAsync(run, tag, ct);
            await new ImagePush(run, source.Archive, tag, source.Images[0].Value) { IsBuild = true }.RunAsync([], ct);
        }
    }
}
