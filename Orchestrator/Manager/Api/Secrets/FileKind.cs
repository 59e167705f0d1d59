using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>The differences between secrets and configs.</summary>
internal sealed record FileKind
{
    public static FileKind Secret { get; } = new()
    {
        Name = "secret",
        SizeLimit = TaskFileSpecDto.SecretBytes,
        New = (id, name) => new Secret { Id = id, Name = name },
        Find = Lookups.Secret,
        All = state => state.Secrets.Values,
    };

    public static FileKind Config { get; } = new()
    {
        Name = "config",
        SizeLimit = TaskFileSpecDto.ConfigBytes,
        New = (id, name) => new Config { Id = id, Name = name },
        Find = Lookups.Config,
        All = state => state.Configs.Values,
    };

    public required string Name { get; init; }

    /// <summary>The exclusive upper limit on the data size.</summary>
    public required int SizeLimit { get; init; }

    public required Func<FileId, string, SecretOrConfig> New { get; init; }

    /// <summary>Looks up by id, name or id prefix.</summary>
    public required Func<StateSnapshot, string, SecretOrConfig> Find { get; init; }

    public required Func<StateSnapshot, IEnumerable<SecretOrConfig>> All { get; init; }
}
