using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>The differences between secrets and configs.</summary>
/// <param name="SizeLimit">the exclusive upper limit on the data size</param>
/// <param name="Find">looks up by id, name or id prefix</param>
internal sealed record FileKind(
    string Name, int SizeLimit, Func<FileId, string, SecretOrConfig> New,
    Func<StateSnapshot, string, SecretOrConfig> Find, Func<StateSnapshot, IEnumerable<SecretOrConfig>> All)
{
    public static FileKind Secret { get; } = new(
        "secret", TaskFileSpecDto.SecretBytes, New: (id, name) => new Secret { Id = id, Name = name },
        Find: Lookups.Secret, All: state => state.Secrets.Values);

    public static FileKind Config { get; } = new(
        "config", TaskFileSpecDto.ConfigBytes, New: (id, name) => new Config { Id = id, Name = name },
        Find: Lookups.Config, All: state => state.Configs.Values);

    public static FileKind Of(string name) => name == Secret.Name ? Secret : Config;

    public SecretOrConfig? Named(StateSnapshot state, string name) =>
        this == Secret ? state.SecretNamed(name) : state.ConfigNamed(name);
}
