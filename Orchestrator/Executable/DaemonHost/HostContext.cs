using Microsoft.Extensions.Logging;
using Orchestrator.Core.Audit;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Plugins;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>Process-wide dependencies of the daemon: settings, clock, logging and randomness.</summary>
internal sealed record HostContext(DaemonOptions Options, TimeProvider Time, ILoggerFactory Logging)
{
    public LogLevels LogLevels { get; init; } = new();

    /// <summary>Null outside of the daemon.</summary>
    public AuditLog? Audit { get; init; }

    /// <summary>Null outside of the daemon.</summary>
    public PluginHost? PluginHost { get; init; }

    public IPlugins Plugins => (IPlugins?)PluginHost ?? NoPlugins.Instance;

    public TaskListeners TaskListeners { get; } = new();

    public IdSource Ids { get; } = IdSource.Secure;

    public DataPaths Paths => new(Options.DataDirectory);

    /// <summary>Autolock: encrypts this host's files with keys or credentials.</summary>
    public DiskEncryption Encryption { get; } = EncryptionOf(new DataPaths(Options.DataDirectory));

    public DateTimeOffset Now => Time.GetUtcNow();

    /// <summary>Set once on a fatal error. The daemon then exits with a nonzero code.</summary>
    public TaskCompletionSource<Exception> Fatal { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static DiskEncryption EncryptionOf(DataPaths paths) => new(paths.Autolock, paths.SecretFiles);
}
