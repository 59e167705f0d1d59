using System.CommandLine;
using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Specs;
using Orchestrator.Registries;

namespace Orchestrator.Cli.Commands.Stacks;

/// <summary>The image that a service of a stack gets, as <see cref="ImageChoice"/> has it for single services.
/// </summary>
internal static class StackImages
{
    public static IEnumerable<Option> Flags() =>
    [
        Flag.Text(ImageFlags.Resolve, "Resolve image tags to digests, so that all tasks run the same image: "
            + "always, changed (only images changed in the file), never (default always)", "when"),
        Flag.Switch(ImageFlags.WithAuth, "Send your registry credentials to the nodes; see swarmnet login"),
    ];

    /// <summary>Writes it into the wanted specification.</summary>
    /// <param name="isBuilt">the image was just built and pushed, so its tag is always resolved</param>
    public static async Task<ServiceStep> ChooseAsync(
        Invocation run, ServiceStep step, bool isBuilt, CancellationToken ct)
    {
        var spec = step.Wanted;
        var image = spec.Container().Image;
        var asked = spec.TaskTemplate?.Placement?.Platforms;
        var before = step.Before?.Spec.TaskTemplate;
        var auth = run.IsOn(ImageFlags.WithAuth) ? await ImageChoice.CredentialsAsync(run, image, ct) : null;
        if (auth == RegistryCredentials.None && before is not null)
            auth = null; // those that are stored may do
        if (!ImageName.TryParse(image, out var name) || name.Digest.Length > 0)
            return step with { RegistryAuth = auth }; // a program of the host, or pinned in the file
        var isKept = before?.ContainerSpec?.Image is { } old && ImageChoice.Tagged(old) == ImageChoice.Tagged(image);
        if (isKept && before?.Placement?.Platforms is { Count: > 0 } platforms)
            spec.Placement().Platforms = platforms;
        var when = run.Choice(ImageFlags.Resolve, ImageFlags.Always, ImageFlags.Changed, ImageFlags.Never);
        if (isBuilt)
            when = ImageFlags.Always;
        if (isKept && when is ImageFlags.Changed or ImageFlags.Never)
            spec.Container().Image = before!.ContainerSpec!.Image;
        else if (when != ImageFlags.Never && await ImageChoice.CanResolveAsync(run, spec, ct))
            await ImageChoice.PinAsync(
                run, spec, isNamed: !isKept, auth, isKept ? before!.ContainerSpec!.Image : null, ct);
        if (asked is not null)
            spec.Placement().Platforms = asked;
        return step with { RegistryAuth = auth };
    }
}
