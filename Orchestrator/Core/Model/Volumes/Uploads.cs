using Orchestrator.Core.Names;

namespace Orchestrator.Core.Model;

/// <summary>Recognizes uploads: secrets that carry the files of a relative bind mount in a Compose file.</summary>
public static class Uploads
{
    public static bool IsUpload(this FileReference secret) =>
        secret.Target.StartsWith(UploadNames.Target, StringComparison.Ordinal);

    /// <summary>The path in the container.</summary>
    public static string UploadTarget(this FileReference secret) => secret.Target[UploadNames.Target.Length..];

    public static bool HasUploads(this ContainerSpec container) => container.Secrets.Any(IsUpload);

    public static bool HasUploads(this TaskTemplate template) => template.AnyContainer(HasUploads);

    /// <returns>the named volume at the upload's path; null if the files are mounted read-only</returns>
    public static Mount? VolumeFor(this ContainerSpec container, FileReference upload) =>
        container.Mounts.FirstOrDefault(mount =>
            mount is { Type: MountType.Volume, Source.Length: > 0 } && !mount.IsScratch()
            && mount.Target == upload.UploadTarget());
}
