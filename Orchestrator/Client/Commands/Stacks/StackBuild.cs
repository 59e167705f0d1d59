using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the images of a stack with the local Docker engine, and pushes them to the nodes.</summary>
internal sealed class StackBuild(Invocation run) : IDisposable
{
    public const string FlagName = "--build";

    private readonly List<ImageSource> _built = [];

    /// <summary>Builds the images, and writes their names into the plan's specs. The cluster is not changed.</summary>
    /// <param name="builds">false: services only keep the images of earlier builds</param>
    public static async Task<StackBuild> PrepareAsync(Invocation run, StackPlan plan, bool builds, CancellationToken ct)
    {
        var names = await BuildNames.ChooseAsync(run, plan, ct);
        foreach (var container in plan.Services.SelectMany(service => service.Spec.TaskTemplate.Containers()))
            container.Image = names.GetValueOrDefault(container.Image ?? "") ?? container.Image;
        var images = new StackBuild(run);
        try
        {
            if (builds)
                await images.BuildAsync(plan, names, ct);
            return images;
        }
        catch
        {
            images.Dispose();
            throw;
        }
    }

    /// <summary>Moves the tags, so it must follow the validation of the deployment.</summary>
    public async Task PushAsync(CancellationToken ct)
    {
        var pushes = _built.ConvertAll(source =>
            new ImagePush(run, source.Archive, source.Images[0].Key, source.Images[0].Value) { IsBuild = true });
        // No tag moves if the manager refuses a later image.
        foreach (var push in pushes.Skip(1))
            await push.CheckAsync(ct);
        foreach (var push in pushes)
            await push.RunAsync([], ct);
    }

    public void Dispose() => _built.ForEach(source => source.Dispose());

    private async Task BuildAsync(StackPlan plan, Dictionary<string, string> names, CancellationToken ct)
    {
        var builds = plan.Services.Where(service => service.Build is not null)
            .DistinctBy(service => service.Build!.Image).ToList();
        if (builds.Count == 0)
        {
            run.Error.WriteLine($"Warning: {FlagName} has no effect: no service has a build section");
            return;
        }
        await ImageCommands.RequireSupportAsync(run, ct);
        await using var output = run.Context.OpenErrorOutput();
        foreach (var (key, build) in builds.Select(service => (service.Key, service.Build!)))
        {
            // A concurrent build for another namespace may take the file's tag in the same engine.
            var tag = names.GetValueOrDefault(build.Image, build.Image);
            string[] ownTag = tag == build.Image ? [] : [$"--tag={tag}"];
            string[] quiet = run.IsOn("--quiet") ? ["--quiet"] : [];
            if (await run.Context.RunDocker(["build", .. quiet, .. ownTag, .. build.Arguments], output, ct) != 0)
                throw new CliException(ExitCode.Failed, $"building service {key} failed, so nothing was deployed");
            _built.Add(await ImageSource.FromEngineAsync(run, tag, ct));
            Pin(plan, tag, _built[^1].Images[0].Value.Config);
        }
    }

    private static void Pin(StackPlan plan, string tag, ImageConfig image)
    {
        foreach (var task in plan.Services.Select(service => service.Spec.TaskTemplate!))
        {
            if (task.ContainerSpec!.Image == tag)
            {
                task.Placement ??= new PlacementDto();
                task.Placement.Platforms ??=
                    [new PlatformDto { Os = image.Platform.Os, Architecture = image.Platform.Condition }];
            }
            foreach (var container in task.Containers().Where(container => container.Image == tag))
                container.Image = $"{tag}@{image.Digest}";
        }
    }
}
