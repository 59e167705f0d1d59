using System.Globalization;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Secrets;

/// <summary>
/// Keeps one container's uploads (secrets that bundle a client's project files) in memory. Read-only mounts are
/// unpacked. Other uploads stay packed, so that a volume can be populated while the managers are unreachable.
/// </summary>
internal sealed class UploadFolder(string path, ContainerSpec container)
{
    public bool Exists => Directory.Exists(path);

    public ImmutableArray<FileReference> Secrets { get; } = [.. container.Secrets.Where(Uploads.IsUpload)];

    /// <summary>Creates the folder atomically.</summary>
    /// <param name="bundles">the data of <see cref="Secrets"/></param>
    public void Write(IEnumerable<ReadOnlyMemory<byte>> bundles)
    {
        var staging = path + ".new";
        TaskFolder.Delete(staging);
        Directory.CreateDirectory(
            staging, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        foreach (var (secret, bundle) in Secrets.Zip(bundles))
        {
            var entries = FileBundle.Unpack(bundle.ToArray());
            var writer = new BundleWriter(
                staging, TaskFileStore.ParseId(secret.User), TaskFileStore.ParseId(secret.Group));
            File.WriteAllBytes(Path.Join(staging, NameOf(secret) + ".bundle"), bundle.Span);
            foreach (var entry in container.VolumeFor(secret) is null ? entries : [])
                writer.Write(entry with { Name = Path.Join(NameOf(secret), entry.Name) });
        }
        Directory.Move(staging, path);
    }

    public List<BundleEntry> EntriesOf(FileReference secret) =>
        FileBundle.Unpack(File.ReadAllBytes(Path.Join(path, NameOf(secret) + ".bundle")));

    /// <summary>The read-only mounts.</summary>
    public TaskFolder Mounts() => new TaskFolder(path, [], [])
    {
        Uploads = [.. Secrets.Where(secret => container.VolumeFor(secret) is null).Select(MountOf)],
    }.DetectNoExec();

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
