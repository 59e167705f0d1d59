using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Support.Stacks;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>
/// <c>docker compose config</c> resolves a project to one file in long syntax. That file and the project must give the
/// same plan, except where <see cref="Known"/> has the reason and the project gets its warning.
/// </summary>
[Category("Component")]
internal sealed class ComposeOracleTests
{
    private static readonly KnownDifference[] Known =
    [
        new("^(services|networks|secrets|configs|SecretData|we refuse|resolved|Compose refuses)", "resolved after the files are merged",
            "released versions let an override of a base service reach the services that extend it"),
        new(@"(Env|Labels|Args|Build|Data).*\$|Env > |Args|Labels > c", "a $ that no known variable follows", "a password in a file of variables keeps its $"),
        new("> (Env|Labels|Build)", "the value is used as written", "the version 3.10 does not become 3.1"),
        new("> (Secrets|Configs)|^(secrets|configs|SecretData)", "replaces an earlier one with the same source", "as in docker stack deploy"),
        new("> Ports", "replaces an earlier one with the same published port", "no engine can publish both"),
        new("> (Env|Build).*TAG|> Env > .(F|G|MODE|QUOTED)=", "is not taken from the variables of the included", "Compose does so only in some syntaxes"),
        new("> Build:", "the context is the folder of the extended file", "released versions build that folder"),
        new("^services > shop_worker:|^(networks|secrets|configs|SecretData|we refuse)", "the profiles of COMPOSE_PROFILES are enabled too", "released versions deploy both"),
        new("^Compose refuses: .*mutually exclusive `network_mode`", "network_mode", "docker stack deploy accepts it"),
        new("^Compose refuses: .*'volume_driver' not allowed", "volume_driver", "the key is ignored"),
        new("^Compose refuses: .*depends on undefined service", "is not defined", "docker stack deploy accepts it"),
        new("^we refuse: .*is not an absolute path in the container", "is not an absolute path", "no engine can mount it"),
    ];

    private string _compose = "";

    private static IEnumerable<int> Seeds => Enumerable.Range(1,
        int.TryParse(Environment.GetEnvironmentVariable("SEEDS"), out var count)
            ? count
            : TestScale.Choose(sample: 40, all: 40, longRun: 150));

    [OneTimeSetUp]
    public async Task FindComposeAsync() => _compose = await LabTools.RequireAsync("docker-compose");

    [TestCaseSource(typeof(PublicStacks), nameof(PublicStacks.Cases))]
    public async Task A_public_project_is_read_as_Compose_reads_it(string name)
    {
        if (PublicStacks.Folder is null)
            Assert.Ignore("SWARMNET_TEST_FILES names no folder");
        var command = new DockerStack(Path.Combine(PublicStacks.Folder, name)).Commands[^1];
        await CompareAsync(command.Input, command.Environment);
    }

    [TestCaseSource(nameof(Seeds))]
    public async Task A_generated_project_is_read_as_Compose_reads_it(int seed)
    {
        var project = new GeneratedProject(seed);
        using var root = new TemporaryDirectory();
        var folder = root.Child("shop");
        foreach (var (name, text) in project.Files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Join(folder, name))!);
            await File.WriteAllTextAsync(Path.Join(folder, name), text);
        }
        project.Environment["HOME"] = "/home/user";
        TestContext.Out.WriteLine(JsonSerializer.Serialize(project));
        var input = new ComposeInput
        {
            Name = "shop", Files = [.. project.Named], Profiles = [.. project.Profiles], Builds = true,
            EnvironmentFiles = [.. project.EnvironmentFiles], Folder = Path.Join(folder, project.WorkingFolder), Home = "/home/user",
            Variable = project.Environment.GetValueOrDefault,
            ReadFile = path => File.Exists(path) ? File.ReadAllBytes(path) : null,
        };
        await CompareAsync(input, project.Environment);
    }

    private async Task CompareAsync(ComposeInput input, IReadOnlyDictionary<string, string> environment)
    {
        var resolved = await ResolveAsync(input, environment);
        var ours = Outcome.Of(input.Files.IsEmpty ? input with { Files = [.. StackPlanner.FilesOfVariable(input)], IsSelectedByVariable = true } : input);
        var differences = Differences(input, resolved, ours).ToList();
        differences.RemoveAll(found => Known.Any(known => known.Explains(found, ours.Problems)));
        Assert.That(differences, Is.Empty, string.Join('\n', differences));
    }

    private static IEnumerable<string> Differences(ComposeInput input, ProgramResult resolved, Outcome ours)
    {
        if (resolved.ExitCode != 0)
            return ours.Plan is null ? [] : [$"Compose refuses: {resolved.Errors.Trim().Split('\n')[^1]}"];
        var file = Path.Join(input.Folder, "resolved.yaml");
        var theirs = Outcome.Of(input with
        {
            Files = [file], Profiles = ["*"],
            ReadFile = path => path == file ? Encoding.UTF8.GetBytes(resolved.Output) : input.ReadFile(path),
        });
        if (ours.Plan is null || theirs.Plan is null)
            return ours.Plan is null && theirs.Plan is null ? [] : ours.Errors.Concat(theirs.Errors.Select(error => $"resolved: {error}"));
        return Difference.Between(ViewOf(theirs.Plan), ViewOf(ours.Plan));
    }

    private Task<ProgramResult> ResolveAsync(ComposeInput input, IReadOnlyDictionary<string, string> environment)
    {
        string[] arguments =
        [
            $"--project-name={input.Name}", .. input.Files.Select(file => $"--file={file}"),
            .. input.Profiles.Select(profile => $"--profile={profile}"),
            .. input.EnvironmentFiles.Select(file => $"--env-file={file}"), "config",
        ];
        var start = new ProcessStartInfo(_compose, arguments) { WorkingDirectory = input.Folder };
        start.Environment.Clear();
        foreach (var (name, value) in environment)
            start.Environment[name] = value;
        return Programs.RunAsync(start);
    }

    private static JsonObject ViewOf(StackPlan plan)
    {
        // Compose prints no secret or config that no service uses.
        var used = plan.Services.SelectMany(service => service.Spec.SecretNames().Concat(service.Spec.ConfigNames())).ToHashSet();
        plan = plan with
        {
            Secrets = plan.Secrets.RemoveAll(file => !used.Contains(file.Name)), Configs = plan.Configs.RemoveAll(file => !used.Contains(file.Name)),
        };
        var view = PlanView.Of(plan, folder: "\0");
        foreach (var service in plan.Services)
        {
            var spec = view["services"]![service.Spec.Name!]!;
            // Compose names the default Dockerfile.
            var build = service.Build?.Arguments.Where(word => !word.EndsWith("/Dockerfile", StringComparison.Ordinal));
            spec["Build"] = string.Join(' ', (build ?? []).Order(StringComparer.Ordinal));
            spec["Labels"]![ServiceOptions.Devices.Label] = string.Join(' ', ServiceOptions.Devices.Read(service.Spec.Labels).Select(device => $"{device}").Order(StringComparer.Ordinal));
            var container = spec["TaskTemplate"]!["ContainerSpec"]!;
            foreach (var mount in container["Mounts"] as JsonArray ?? [])
            {
                foreach (var options in ((string[])["BindOptions", "VolumeOptions"]).Where(key => mount![key] is JsonObject { Count: 0 }))
                    mount!.AsObject().Remove(options);
                foreach (var path in (string[])["Source", "Target"])
                    mount![path] = Path.TrimEndingDirectorySeparator((string?)mount[path] ?? "");
            }
            foreach (var (key, folder) in new[] { ("Secrets", "/run/secrets"), ("Configs", "/") })
                foreach (var file in container[key] as JsonArray ?? [])
                    file!["File"]!["Name"] = Path.Combine(folder, (string)file["File"]!["Name"]!);
            Normalize(spec);
        }
        view["SecretData"] = string.Join(' ', plan.Secrets.Select(secret => $"{secret.Name}={Convert.ToHexString((secret.Request?.Data ?? default).Span)}").Order(StringComparer.Ordinal));
        return view;
    }

    /// <summary>Turns the lists whose order has no meaning into maps, so that a difference names its item.</summary>
    private static void Normalize(JsonNode? node)
    {
        foreach (var (key, value) in (node as JsonObject)?.ToArray() ?? [])
        {
            foreach (var child in value is JsonArray items ? [.. items] : (JsonNode?[])[value])
                Normalize(child);
            if (value is JsonArray aliases && key == "Aliases")
                node![key] = string.Join(' ', aliases.Select(alias => $"{alias}").Order(StringComparer.Ordinal));
            else if (value is JsonArray list && key is not ("Command" or "Args" or "Test" or "Nameservers" or "Search"))
                node![key] = new JsonObject(list.Select(item => item!.ToJsonString()).Distinct()
                    .Select(item => KeyValuePair.Create(item, (JsonNode?)true)));
        }
    }

    private sealed record Outcome(StackPlan? Plan, ImmutableArray<ComposeProblem> Problems)
    {
        public IEnumerable<string> Errors => Problems.Where(problem => problem.IsError).Select(problem => $"we refuse: {problem.Text}");

        public static Outcome Of(ComposeInput input)
        {
            try
            {
                var plan = StackPlanner.Plan(input);
                var targets = plan.Services.Select(service => service.Spec.Mounts().Select(mount => mount.Target).ToList());
                return targets.All(own => own.Distinct().Count() == own.Count)
                    ? new(plan, plan.Warnings)
                    : new(null, plan.Warnings.Add(new(default, "the managers refuse a duplicate mount point", IsError: true)));
            }
            catch (ComposeException e)
            {
                return new(null, e.Problems);
            }
        }
    }

    /// <param name="Pattern">matches the line that describes the difference</param>
    /// <param name="Warning">a part of the warning or error that the project must get</param>
    private sealed record KnownDifference(string Pattern, string Warning, string Reason)
    {
        public bool Explains(string found, ImmutableArray<ComposeProblem> problems) =>
            Regex.IsMatch(found, Pattern) && problems.Any(problem => problem.Text.Contains(Warning, StringComparison.Ordinal));
    }
}
