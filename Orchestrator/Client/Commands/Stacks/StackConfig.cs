using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackConfig
{
    private const string Raw = "--skip-interpolation";

    public static CliCommand Build() => new(
        "stack config",
        "Print the merged Compose file, with variables, include and extends resolved; or check Kubernetes manifests "
        + "and print their objects.",
        Run)
    {
        Examples = ["swarmnet stack config -c compose.yml -c production.yml", "swarmnet stack config -c manifests/"],
        Flags = [ComposeFiles.FileFlag, ComposeFiles.EnvironmentFlag, Flag.Switch(Raw, "Do not interpolate variables")],
    };

    private static Task<int> Run(Invocation run, CancellationToken ct)
    {
        var files = ComposeFiles.Of(run);
        run.Out.Write(ManifestFiles.AreManifests(files)
            ? Objects(run, files)
            : ComposeFiles.Merge(run, files, keepsVariables: run.IsOn(Raw)));
        return Task.FromResult(ExitCode.Ok);
    }

    private static string Objects(Invocation run, InputFiles files)
    {
        var manifests = ManifestFiles.Read(run, files);
        // The command has no stack name. A one-letter placeholder cannot make an object's name too long.
        ManifestFiles.Plan(
            run, stack: "s", run.Globals.Namespace ?? TargetNamespaces.Default, manifests, existing: null);
        return string.Join("---\n", manifests.Select(item => YamlWriter.Write(item.Body, escapeDollars: false)));
    }
}
