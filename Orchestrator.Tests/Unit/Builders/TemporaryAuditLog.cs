using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Audit;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>Records the requests of a host in a temporary directory, in small files that rotate early.</summary>
internal sealed class TemporaryAuditLog : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarmnet-audit-");

    public TemporaryAuditLog(ApiHost host) =>
        host.Context.Audit = Log = new AuditLog(Folder, TimeProvider.System, NullLogger.Instance) { FileBytes = 2000 };

    public AuditLog Log { get; }

    public string Folder => Path.Combine(_directory.FullName, "audit");

    public void Dispose()
    {
        Log.Dispose();
        _directory.Delete(recursive: true);
    }
}
