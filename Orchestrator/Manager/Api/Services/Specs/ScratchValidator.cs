using System.Globalization;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Checks scratch volumes (like emptyDir). They need no permission, so must not expose the host.</summary>
internal static class ScratchValidator
{
    private const string Disk = "disk";
    private const string Memory = "memory";

    /// <returns>an error message, or null</returns>
    public static string? ProblemOf(Mount mount)
    {
        var (name, subpath, options) = (mount.Source, mount.Volume!.Subpath, mount.Volume.Driver!.Options);
        if (name.Length is 0 or > Limits.NameLength || !char.IsAsciiLetterOrDigit(name[0])
            || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
            return $"'{name}' is not a valid name for a scratch volume: start with a letter or digit, and use at most "
                + $"{Limits.NameLength} letters, digits, -, _ and .";
        if (subpath.StartsWith('/') || subpath.Contains('\0') || subpath.Split('/').Contains(".."))
            return $"the subpath '{subpath}' must be a relative path without '..'";
        if (options.Keys.Except([PodNames.ScratchMedium, PodNames.ScratchSize]).FirstOrDefault() is { } other)
            return $"unknown scratch volume option '{other}': expected {PodNames.ScratchMedium} or "
                + PodNames.ScratchSize;
        var (medium, size) = Settings(mount);
        if (medium is not (Disk or Memory))
            return $"{PodNames.ScratchMedium}: unknown value '{medium}', expected {Disk} or {Memory}";
        if (size is null)
            return null;
        if (!long.TryParse(size, NumberStyles.None, CultureInfo.InvariantCulture, out var bytes) || bytes == 0)
            return $"{PodNames.ScratchSize}: '{size}' is not a positive number of bytes";
        return medium == Memory
            ? null
            : $"{PodNames.ScratchSize} is not enforced on disk: remove it, or set {PodNames.ScratchMedium}={Memory}";
    }

    public static void RequireSameOptions(TaskTemplate template)
    {
        if (!template.AnyContainer(container => container.Mounts.Any(PodFeatures.IsScratch)))
            return;
        foreach (var mounts in template.AllMounts().Where(PodFeatures.IsScratch).GroupBy(mount => mount.Source))
            if (mounts.FirstOrDefault(mount => Settings(mount) != Settings(mounts.First())) is { } other)
                throw ApiException.Bad($"scratch volume {mounts.Key} has different options at {mounts.First().Target} "
                    + $"and {other.Target}: use the same {PodNames.ScratchMedium} and {PodNames.ScratchSize} in every "
                    + "mount");
    }

    public static IEnumerable<string> Warnings(TaskTemplate template)
    {
        if (!template.HasMounts())
            return [];
        var names = template.AllMounts().Where(mount => mount.Type == MountType.Volume)
            .ToLookup(PodFeatures.IsScratch, mount => mount.Source);
        return names[true].Intersect(names[false])
            .Select(name => $"{name} names both a scratch volume and a named volume, which do not share files");
    }

    private static (string Medium, string? Size) Settings(Mount mount)
    {
        var options = mount.Volume!.Driver!.Options;
        return (
            options.GetValueOrDefault(PodNames.ScratchMedium, Disk), options.GetValueOrDefault(PodNames.ScratchSize));
    }
}
