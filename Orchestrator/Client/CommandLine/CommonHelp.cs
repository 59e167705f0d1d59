namespace Orchestrator.Client.CommandLine;

/// <summary>The commands and flags that help shows before its complete lists, in the order of first use.</summary>
internal static class CommonHelp
{
    public static IEnumerable<string> Commands =>
    [
        "machine add", "node ls", "stack deploy", "stack rollback", "service ls", "service ps", "service logs", "exec",
        "secret create", "volume backup", "volume restore", "doctor", "ui",
    ];

    /// <returns>empty for a command whose flags fit on a screen</returns>
    public static IEnumerable<string> FlagsOf(string path) => path switch
    {
        "service create" =>
        [
            "--name", "--replicas", "--domain", "--publish", "--network", "--env", "--secret", "--mount",
            "--ready-http", "--limit-memory", "--constraint", "--detach",
        ],
        "service update" =>
        [
            "--image", "--replicas", "--env-add", "--env-rm", "--domain-add", "--secret-add", "--limit-memory",
            "--force", "--detach",
        ],
        "volume backup" => ["--repository", "--password-secret", "--schedule", "--command", "--keep-daily", "--show"],
        "init" or "swarm init" => ["--advertise-addr"],
        "daemon" => ["--config", "--data-dir", "--runtime", "--log-level"],
        _ => [],
    };
}
