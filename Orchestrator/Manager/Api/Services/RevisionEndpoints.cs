using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Safety;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.DryRuns;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Services;

internal sealed class RevisionEndpoints(ApiContext context)
{
    private const string Service = "/swarmnet/v1/services/{id}";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet($"{Service}/revisions", ListAsync).Requires(Verb.Read, "service");
        routes.MapPost($"{Service}/changes", PlanAsync).OnlyReads().Requires(Verb.Plan, "service");
        routes.MapPost($"{Service}/rollback", RollBackAsync).Requires(Verb.Rollback, "service").AllowsDryRun();
        routes.MapPost($"{Service}/promote", http => ServiceWrites.PromoteAsync(
            context.RequireManager(http), Target(http), http.RequestAborted).ThenEmptyAsync(http))
            .Requires(Verb.Update, "service").AllowsDryRun();
        routes.MapPost($"{Service}/abort", async http => await Respond.WarningsAsync(
            http, await ServiceWrites.AbortAsync(context.RequireManager(http), Target(http), http.RequestAborted)))
            .Requires(Verb.Update, "service").AllowsDryRun();
        AdmissionEndpoint.Map(routes, context);
    }

    private Task ListAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var service = Lookups.Service(state, http.RouteText("id"));
        var revisions = RevisionMapper.ToDto(state, service, VariableValues.AreRequested(http));
        if (http.Number("spec", "revision") is { } number && state.Revision(service.Id, number) is { } found)
            revisions.Single(dto => dto.Number == number).Spec =
                ServiceSpecMapper.ToDto(VariableValues.ShownTo(Caller.Of(http), found.Spec));
        return Respond.JsonAsync(http, revisions, WireJson.Default.IReadOnlyListRevisionDto);
    }

    private async Task PlanAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var showsValues = VariableValues.AreRequested(http);
        var body = await RequestBody.ReadAsync(http, WireJson.Default.ServiceSpecDto);
        if (!VariableValues.AreVisible(manager.Caller, manager.Namespace))
            VariableValues.Restore(body, Lookups.Service(manager.State, http.RouteText("id")).Spec);
        var (spec, after, old, next) = new ServiceOperations(manager)
            .Compare(http.RouteText("id"), body, http.Flag("deploy"));
        await KeptImageFiles.RequireNoneAsync(
            manager, next with { RegistryAuth = RegistryHeader.Text(http) ?? old.RegistryAuth }, http.RequestAborted);
        var broken = ReferenceEquals(next, old)
            ? []
            : BrokenReferences.Of(manager.State, [Change.Update(next with { Meta = old.Meta })]);
        var warnings = Wire.OrNull(
        [
            .. SpecWarnings.Of(spec, manager.State) ?? [],
            .. http.Flag(AdmissionEndpoint.SkipFlag)
                ? []
                : await AdmissionEndpoint.WarningsAsync(manager, [Change.Update(next)], http.RequestAborted),
            .. BrokenReferenceWarnings.Of(manager.Caller, broken),
            .. RolloutWarnings.Of(manager.State, next),
            .. FirewallAdvice.Warnings(after, next.Id),
        ]);
        var dto = RevisionMapper.ToDto(after, old, next, warnings, showsValues);
        await Respond.JsonAsync(http, dto, WireJson.Default.ServiceChangeDto);
    }

    private async Task RollBackAsync(HttpContext http)
    {
        var number = http.Number("to", "revision") ?? throw ApiException.Bad("to: a revision number is required");
        var (manager, target) = (context.RequireManager(http), Target(http));
        var id = Lookups.Service(manager.State, target.Name).Id;
        var warnings = await ServiceWrites.RollBackAsync(manager, target, number, http.RequestAborted);
        await Respond.WarningsAsync(http, [.. warnings, .. FirewallAdvice.Warnings(manager.State, id)]);
    }

    private static ServiceVersion Target(HttpContext http) => new(http.RouteText("id"), http.ObjectVersion("service"));
}
