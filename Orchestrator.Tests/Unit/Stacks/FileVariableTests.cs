using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary><c>COMPOSE_FILE</c> beside a file with a standard name.</summary>
public sealed class FileVariableTests
{
    private const string Both = "compose.yaml:prod.yaml";
    private const string Base = "services: {web: {image: x, user: dev}}";

    [TestCase("config", Both, null)]
    [TestCase("deploy shop", Both, null)]
    [TestCase("diff shop", "prod.yaml", null)]
    [TestCase("config", "", Both)]
    [TestCase("config --env-file prod.env", "", "prod.yaml")]
    public async Task Without_a_choice_it_is_refused(string line, string inFile, string? inEnvironment)
    {
        var outcome = await RunAsync(line, inFile, inEnvironment);
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((ExitCode.Usage, "")));
        Assert.That(outcome.Error, Does.Contain("COMPOSE_FILE").And.Contain("-c prod.yaml").And.Contain("-c compose.yaml"));
    }

    [TestCase("config --env-file prod.env", "", null, "prod")]
    [TestCase("config --env-file prod.env", "", Both, "prod")]
    [TestCase("config --env-file other.env", Both, null, "dev")]
    [TestCase("config -c compose.yaml", Both, null, "dev")]
    [TestCase("config -c compose.yaml --env-file prod.env", "", null, "dev")]
    [TestCase("config", "./compose.yaml", null, "dev")]
    [TestCase("config", "compose.yaml:compose.yaml", null, "dev")]
    [TestCase("config", "linked.yaml", null, "dev")]
    [TestCase("config", Both, "", "dev")]
    public async Task A_clear_choice_is_followed(string line, string inFile, string? inEnvironment, string user)
    {
        var outcome = await RunAsync(line, inFile, inEnvironment);
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "")));
        Assert.That(outcome.Out, Does.Contain($"user: {user}"));
    }

    private static Task<CliOutcome> RunAsync(string line, string inFile, string? inEnvironment) => CliRun.RunAsync(
        context => context with
        {
            Folder = "/shop",
            Variable = name => name == "COMPOSE_FILE" ? inEnvironment : null,
            ReadFile = path => System.Text.Encoding.UTF8.GetBytes(path switch
            {
                "/shop/compose.yaml" or "/shop/linked.yaml" => Base,
                "/shop/prod.yaml" => "services: {web: {image: x, user: prod}}",
                "/shop/.env" => $"COMPOSE_FILE={inFile}",
                "/shop/prod.env" => $"COMPOSE_FILE={Both}",
                "/shop/other.env" => "A=1",
                _ => throw new FileNotFoundException(path),
            }),
        },
        ["-H", "unix:///shop/absent.sock", "stack", .. line.Split(' ')]);
}
