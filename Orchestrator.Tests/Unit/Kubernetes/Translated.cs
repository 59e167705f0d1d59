using System.Text;
using System.Text.Json;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>The result of translating manifests for the stack <c>app</c>.</summary>
internal sealed record Translated(ManifestPlan? Plan, ImmutableArray<ComposeProblem> Problems)
{
    public StackPlan Stack => Plan?.Namespaces.Single().Stack ?? throw new AssertionException(string.Join('\n', Problems));

    public string[] Errors => [.. Problems.Where(problem => problem.IsError).Select(problem => problem.ToString())];

    public string[] Warnings => [.. Problems.Where(problem => !problem.IsError).Select(problem => problem.Text)];

    public static ManifestFile FileOf(string name, byte[] content) => new(new ComposeFile($"/{name}", name, "/"), content);

    public static Translated Of(string yaml, bool isIncremental = false) =>
        Of([FileOf("app.yaml", Encoding.UTF8.GetBytes(yaml))], isIncremental);

    public static Translated Of(IEnumerable<ManifestFile> files, bool isIncremental = false)
    {
        try
        {
            var plan = ManifestPlanner.Plan(new ManifestInput
            {
                Stack = "app", Namespace = "default", Manifests = ManifestReader.Read(files), IsIncremental = isIncremental,
            });
            return new(plan, plan.Warnings);
        }
        catch (ComposeException e)
        {
            return new(null, e.Problems);
        }
    }

    public ServiceSpecDto Service(string name) => Stack.Services.Single(service => service.Key == name).Spec;

    public ContainerSpecDto Container(string name) => Service(name).TaskTemplate!.ContainerSpec!;

    public string? Label(string name, string label) => Service(name).Labels!.GetValueOrDefault(label);

    /// <summary>Everything but the data of secrets and configs.</summary>
    public string[] Requests() =>
    [
        .. Plan!.Namespaces.Select(space => space.Stack).SelectMany(stack => stack.Services
            .Select(service => JsonSerializer.Serialize(service.Spec, WireJson.Default.ServiceSpecDto))
            .Concat(stack.ServiceNames.Select(name => name.Spec).Select(name =>
                $"{name.Name} {string.Join(' ', name.Services!)} {string.Join(' ', name.Ports!)}"))
            .Concat(stack.Secrets.Concat(stack.Configs).Select(file => file.Name))),
    ];

    /// <exception cref="Orchestrator.Manager.Api.ApiException">a manager would refuse a request</exception>
    public void CheckWithApi()
    {
        foreach (var stack in Plan!.Namespaces.Select(space => space.Stack))
        {
            var ids = stack.Secrets.Concat(stack.Configs).Select(file => file.Name).Distinct()
                .ToDictionary(name => name, name => $"id-{name}");
            foreach (var service in stack.Services)
                ServiceSpecMapper.FromDto(FileIds.Fill(service.Spec, ids, ids));
            foreach (var secret in stack.Secrets.Select(file => file.Request).OfType<TaskFileSpecDto>())
                SecretOrConfigMapper.FromDto(FileKind.Secret, default, secret);
            foreach (var config in stack.Configs.Select(file => file.Request).OfType<TaskFileSpecDto>())
                SecretOrConfigMapper.FromDto(FileKind.Config, default, config);
        }
    }
}
