using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Deployments.Planning;

internal sealed class DesiredStackEndpoints(ApiContext context)
{
    private const string Path = "/swarmnet/v1/stacks/{id}";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost($"{Path}/plan", http => HandleAsync(http, isSubmission: false))
            .OnlyReads().Requires(Verb.Plan, "service").OrAnyOf(ObjectWrite.Permissions);
        routes.MapPost($"{Path}/deploy", http => HandleAsync(http, isSubmission: true))
            .Requires(Verb.Update, "service").OrAnyOf(ObjectWrite.Permissions);
    }

    private async Task HandleAsync(HttpContext http, bool isSubmission)
    {
        var (manager, stack) = (context.RequireManager(http), http.RouteText("id"));
        manager.Audit?.Name = $"{stack} (stack)";
        var document = await RequestBody.ReadAsync(http, DeploymentJson.Wire.DesiredStackDto, DesiredStackDto.MaxBytes);
        var planner = new DeploymentPlanner(context, manager, stack, Normalize(document, stack));
        var plan = await DeploymentRun.WithDeadlineAsync(http, manager, ct => planner.RunAsync(isSubmission, ct));
        await Respond.JsonAsync(http, plan, DeploymentJson.Wire.StackPlanDto);
    }

    /// <returns>a function that creates a copy, in which an explicit null counts as absent</returns>
    private static Func<DesiredStackDto> Normalize(DesiredStackDto document, string stack)
    {
        // The copies share the sources' texts. Escaping them would leave several times their size in buffer pools.
        var sources = (document.Namespaces ?? []).Select(ns => ns?.Source).ToList(); // not yet validated
        var texts = sources.ConvertAll(source => (source?.Text, source?.Redacted));
        foreach (var source in sources.OfType<StackSourceDto>())
            (source.Text, source.Redacted) = (null, null);
        var json = JsonSerializer.SerializeToUtf8Bytes(document, DeploymentJson.Wire.DesiredStackDto);
        var reader = new Utf8JsonReader(json);
        for (var previous = JsonTokenType.None; reader.Read(); previous = reader.TokenType)
            if (reader.TokenType == JsonTokenType.Null && previous != JsonTokenType.PropertyName)
                throw ApiException.Bad("invalid JSON: a list must not contain null");
        var unused = Copy();
        Validate(unused);
        return () => AssignToStack(Interlocked.Exchange(ref unused, null) ?? Copy(), stack);

        DesiredStackDto Copy()
        {
            var copy = JsonSerializer.Deserialize(json, DeploymentJson.Wire.DesiredStackDto)!;
            foreach (var (ns, text) in copy.Namespaces.Zip(texts))
                if (ns.Source is { } source)
                    (source.Text, source.Redacted) = text;
            return copy;
        }
    }

    /// <summary>Only this label makes a service part of the stack, for later deployments and removals.</summary>
    private static DesiredStackDto AssignToStack(DesiredStackDto document, string stack)
    {
        foreach (var spec in document.Namespaces.SelectMany(ns => ns.Services).Select(service => service.Spec))
            if (StackChanges.StackOf(spec.Labels) != stack)
                spec.Labels = Wire.Strings(spec.Labels).SetItem(StackLabels.Namespace, stack);
        return document;
    }

    private static void Validate(DesiredStackDto document)
    {
        if (document.Semantics
            is not (null or DesiredStackDto.Swarm or DesiredStackDto.Compose or DesiredStackDto.Kubernetes))
            throw ApiException.Bad("Semantics: expected swarm, compose or kubernetes");
        if (document.ResolveImages is not (null or StackImages.Always or StackImages.Changed or StackImages.Never))
            throw ApiException.Bad("ResolveImages: expected always, changed or never");
        if (document.Namespaces.Count == 0)
            throw ApiException.Bad("Namespaces: at least one is required");
        var specs = document.Namespaces.SelectMany(ns => ns.Services).Select(service => service.Spec).ToList();
        if (specs.Exists(spec => spec is not { Name.Length: > 0, TaskTemplate.ContainerSpec: not null }))
            throw ApiException.Bad("Services: each needs a Spec with a Name and a TaskTemplate.ContainerSpec");
        if (document.Only?.Except(specs.Select(spec => spec.Name)).FirstOrDefault() is { } unknown)
            throw ApiException.Bad($"Only: the document has no service {unknown}");
        if (document is { Only: not null, Prune: true })
            throw ApiException.Bad("Only: a deployment of single services cannot prune");
        foreach (var ns in document.Namespaces)
        {
            if (ns.Name is { } name && !Namespaces.IsValid(name))
                throw ApiException.Bad($"Namespaces: a namespace's name has {Namespaces.Rule}");
            if (Math.Max(ns.Source?.Text?.Length ?? 0, ns.Source?.Redacted?.Length ?? 0) > StackSourceDto.MaxLength)
                throw ApiException.Bad($"Source: a text has at most {StackSourceDto.MaxLength} characters");
            if (ns.Services.CountBy(service => service.Spec.Name!).FirstOrDefault(pair => pair.Value > 1).Key
                is { } twice)
                throw ApiException.Bad($"Services: {twice} is listed twice");
        }
    }
}
