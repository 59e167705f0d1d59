namespace Orchestrator.Client.Commands.Secrets;

internal static class SecretOrConfigRemove
{
    public static CliCommand Build(ArgumentKind kind) => new(
        $"{kind.Name} rm", $"Remove {kind.Name}s that no service uses.",
        (cli, ct) => BatchRun.EchoEachAsync(cli, name => NameSearch.WithHintAsync(
            cli, kind, name, (id, token) => cli.Api.RemoveFileAsync(kind, id, token), ct)))
    {
        Examples = [$"swarmnet {kind.Name} rm my_{kind.Name}"],
        Names = kind,
    };
}
