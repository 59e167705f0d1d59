using Orchestrator.Client.Credentials;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.Contexts;

/// <summary>A directory of files that only their owner can read. It is created by the first write.</summary>
internal sealed class PrivateFolder(string folder)
{
    public string PathOf(string name) => Path.Combine(folder, name);

    public IEnumerable<string> List() => Directory.Exists(folder)
        ? Directory.GetFiles(folder).Select(path => Path.GetFileName(path))
        : [];

    public byte[]? Read(string name) => File.Exists(PathOf(name)) ? File.ReadAllBytes(PathOf(name)) : null;

    public void Write(string name, byte[] content) => SecretFile.Write(PathOf(name), content);

    public void Remove(string name) => DurableFile.Remove(PathOf(name));

    /// <returns>null while another process or thread holds the lock</returns>
    public IDisposable? TryLock()
    {
        Directory.CreateDirectory(folder, DurableFile.OwnerOnlyDirectory);
        try
        {
            return new FileStream(PathOf(".lock"), new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, Share = FileShare.None,
                UnixCreateMode = DurableFile.OwnerOnly,
            });
        }
        catch (IOException e) when (e.HResult == Errno.EAGAIN)
        {
            return null;
        }
    }
}
