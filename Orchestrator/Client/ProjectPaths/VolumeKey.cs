using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Interprets and suggests values of the key <c>x-swarmnet-volume</c>, which names the volume of a project
/// path. Each value stands for the project path after which that volume is named. Pure.</summary>
internal sealed class VolumeKey(string stack, DeployedPaths deployed)
{
    private const string Key = PlannedPathVolume.Key;

    /// <returns>the project path after which the volume is named</returns>
    /// <exception cref="CliException">no project path of this stack can have such a volume</exception>
    public string Resolve(string path, PlannedPathVolume volume)
    {
        // A name that ends in a hash cannot be decoded, so it is compared with the paths that could have it.
        var known = deployed.KnownVolumePaths.Concat(NumberedForms(path));
        string?[] candidates = [PathNames.DecodeFolderOrFile(stack, volume.Name), path, .. known];
        return candidates.OfType<string>()
            .FirstOrDefault(item => PathNames.VolumesOf(stack, item).Contains(volume.Name))
            ?? throw Error(volume, $"\"{volume.Name}\" cannot be the volume of a project path of stack {stack}: use a "
                + $"name such as {PathNames.VolumeOrSecretOf(stack, path)}. To mount another volume, use type: volume");
    }

    /// <summary>The error for a path that may or may not have the data of an earlier one.</summary>
    /// <param name="earlier">the earlier path, and its volume</param>
    public CliException Ambiguity(string path, RecordedPathDto earlier)
    {
        var kept = deployed.VolumeOf(earlier.VolumePath) ?? PathNames.VolumeOrSecretOf(stack, earlier.VolumePath);
        var unused = NumberedForms(path).Prepend(path).FirstOrDefault(
            item => !deployed.HasVolumeForPath(item) && !PathLayout.IsAtOrBelow(earlier.VolumePath, item), path);
        var isFile = kept == PathNames.FileVolumeOf(stack, earlier.VolumePath);
        var separate = isFile ? PathNames.FileVolumeOf(stack, unused) : PathNames.VolumeOrSecretOf(stack, unused);
        return new CliException(
            ExitCode.Conflict,
            $"it is unclear whether {path} should have the data of {earlier.Path}, so nothing was sent", null,
            $"Write the mount as {{type: bind, source: {path}, target: ...}}, and add one of these keys to it.\n"
            + $"To keep that data:   {Key}: {kept}\n"
            + $"To start without it: {Key}: {separate}");
    }

    /// <param name="plan">after its paths were converted to volumes and uploads</param>
    /// <exception cref="CliException">a path with the key is still a bind mount</exception>
    public static void RequireApplied(StackPlan plan)
    {
        foreach (var (source, volume) in plan.PathVolumes)
            if (plan.ProjectPaths.ContainsKey(source))
                throw Error(volume, $"{source} must stay a bind mount, because the stack uses the nodes' files at or "
                    + "around it, or it has a template. Remove the key, or mount a named volume");
    }

    /// <summary>For a new volume whose path's own name is taken.</summary>
    private static IEnumerable<string> NumberedForms(string path) =>
        Enumerable.Range(2, 98).Select(number => $"{path}-{number}");

    private static CliException Error(PlannedPathVolume volume, string text) =>
        ComposeFiles.ErrorOf([new(volume.Location, $"{Key}: {text}", IsError: true)]);
}
