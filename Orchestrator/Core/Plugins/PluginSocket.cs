using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Plugins;

/// <summary>The path of one process's socket, in a directory that only the daemon's user can enter.</summary>
[SupportedOSPlatform("linux")]
internal sealed class PluginSocket : IDisposable
{
    private const int MaxPathBytes = 107;

    private readonly SafeFileHandle _directory;
    private readonly string _name;

    /// <summary>Removes the socket that a killed process has left.</summary>
    public PluginSocket(string directory, string name)
    {
        Directory.CreateDirectory(directory, DurableFile.OwnerOnlyDirectory);
        (_directory, _name) = (FileCalls.OpenRoot(directory), name);
        FileCalls.Delete(_directory, name);
        var path = Path.Combine(directory, name);
        Address = Encoding.UTF8.GetByteCount(path) <= MaxPathBytes
            ? path
            : $"/proc/{LibC.getpid()}/fd/{_directory.DangerousGetHandle()}/{name}";
    }

    /// <summary>The socket's path. If that is too long for a socket address, an equivalent path under /proc.</summary>
    public string Address { get; }

    public void Dispose()
    {
        FileCalls.Delete(_directory, _name);
        _directory.Dispose();
    }
}
