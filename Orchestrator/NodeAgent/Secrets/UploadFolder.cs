using System.Globalization;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Secrets;

/// <summary>A tmpfs folder with one container's uploads. An upload is a secret whose data is an archive of a client's
/// project files. It is unpacked here if it is mounted read-only. Otherwise only the archive is kept, so that a volume
/// can be populated from it while the managers are unreachable.</summary>
internal sealed class UploadFolder(string path, ContainerSpec container)
{
    public bool Exists => Directory.Exists(path);

    public ImmutableArray<FileReference> Secrets { get; } = [.. container.Secrets.Where(Uploads.IsUpload)];

    /// <summary>Creates the folder atomically.</summary>
    /// <param name="archives">the data of <see cref="Secrets"/></param>
    public void Write(IEnumerable<ReadOnlyMemory<byte>> archives)
    {
        var staging = path + ".new";
        TaskFolder.Delete(staging);
        Directory.CreateDirectory(staging, DurableFile.OwnerOnlyDirectory);
        foreach (var (secret, archive) in Secrets.Zip(archives))
        {
            var entries = FileBundle.Unpack(archive.ToArray());
            var writer = new BundleWriter(
                staging, TaskFileStore.ParseId(secret.User), TaskFileStore.ParseId(secret.Group));
            File.WriteAllBytes(Path.Join(staging, NameOf(secret) + ".bundle"), archive.Span);
            foreach (var entry in IsMountedReadOnly(secret) ? entries : [])
                writer.Write(entry with { Name = Path.Join(NameOf(secret), entry.Name) });
        }
        Directory.Move(staging, path);
    }

    public List<BundleEntry> EntriesOf(FileReference secret) =>
        FileBundle.Unpack(File.ReadAllBytes(Path.Join(path, NameOf(secret) + ".bundle")));

    public TaskFolder Mounts() => new TaskFolder(path, [], [])
    {
        Uploads = [.. Secrets.Where(IsMountedReadOnly).Select(MountOf)],
    }.DetectNoExec();

    private bool IsMountedReadOnly(FileReference secret) => container.VolumeFor(secret) is null;

    private MountedFile MountOf(FileReference secret)
    {
        var root = Path.Join(path, NameOf(secret));
        var program = EntriesOf(secret).Find(
            entry => entry.Kind == BundleKind.Regular && entry.Mode.HasFlag(UnixFileMode.UserExecute));
        return new MountedFile(root, secret.UploadTarget(), IsExecutable: program is not null)
        {
            ExecutablePath = Path.Join(root, program?.Name),
        };
    }

    private string NameOf(FileReference secret) => Secrets.IndexOf(secret).ToString(CultureInfo.InvariantCulture);
}
