using static Orchestrator.Tests.Integration.Operations.Generated.ShellOperation;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Changes to a service that another one relies on: for its network, its files, its schema or its login.</summary>
internal static class CoupledOperations
{
    private const string Sidecar = "side: {$APP, command: app web, network_mode: 'service:owner'}";
    private const string Sharer = "{$APP, command: app worker, volumes: ['run:/shared']}";
    private const string AfterMigration = "depends_on: {migrate: {condition: service_completed_successfully}}";

    public static readonly ImmutableArray<Operation> All =
    [
        Lines("sidecar", $$"""
            deploy "{{Owner(1)}}" && eventually 'swarmnet exec ${N}_owner wget -qO- 127.0.0.1'
            docker restart $(docker ps -q --filter label=com.docker.swarm.service.name=${N}_owner)
            eventually 'swarmnet exec ${N}_owner wget -qO- 127.0.0.1'
            deploy "{{Owner(2)}}" && eventually 'swarmnet exec ${N}_owner wget -qO- 127.0.0.1'
            """),
        Lines("shared-files", $$$"""
            deploy "{volumes: {run: {driver_opts: {type: tmpfs, device: tmpfs} } }, services: {one: {{{Sharer}}}, two: {{{Sharer}}} }}"
            swarmnet exec ${N}_one touch /shared/$ONE && swarmnet exec ${N}_two ls /shared/$ONE
            swarmnet service update -q --force ${N}_two && swarmnet exec ${N}_two ls /shared/$ONE
            """),
        Lines("second-server", """
            printf 'FROM shop/app:1\nCMD ["app", "worker"]' | docker -H $ENGINE build -qt $N/mysql:1 - && DOCKER_HOST=$ENGINE swarmnet image push -q $N/mysql:1
            swarmnet service create -d --name $N --mount source=$N,target=/var/lib/mysql $N/mysql:1
            fails swarmnet service create -d --name $N-2 --mount source=$N,target=/var/lib/mysql $N/mysql:1
            fails swarmnet service scale -d $N=$((ONE + 1))
            fails swarmnet service update -d --autoscale min=1,max=$((ONE + 1)),cpu=50% --reserve-cpu 0.1 $N
            swarmnet service rm $N
            """),
        Lines("abandoned-migration", $$"""
            deploy "{{Release(1, "true")}}"
            fails deploy "{{Release(2, "sleep 12; false")}}" ${ONE}s
            eventually 'grep "url:/$N-2" reports'
            swarmnet stack rollback -q --timeout 100s $N
            attempts=$(grep -c "url:/$N-" reports) && sleep 15 && [ $(grep -c "url:/$N-" reports) = $attempts ]
            swarmnet exec ${N}_web wget -qO- 127.0.0.1 | grep ^1
            """),
        Lines("failed-migration", $$"""
            deploy "{{Release(1, "true")}}"
            fails deploy "{{Release(2, "false")}}" ${ONE}0s
            [ $(grep -c "url:/$N-1" reports) = 1 ]
            swarmnet service scale -d ${N}_web=0 && sleep 5 && swarmnet service scale -d ${N}_web=1
            eventually 'swarmnet exec ${N}_web wget -qO- 127.0.0.1'
            swarmnet exec ${N}_web wget -qO- 127.0.0.1 | grep ^1
            """),
        Lines("rolled-back-route", $$"""
            deploy "{{Routes(1, "", "$N.test/other")}}" && eventually visit
            fails deploy "{{Routes(2, "crash", "$N.test/api")}}" 40s
            swarmnet service scale -q ${N}_api=$((ONE + 1))
            visit api/ | grep ^0
            """),
        Lines("slow-replicas", """
            printf 'FROM shop/app:1\nEXPOSE 80' | docker -H $ENGINE build -qt $N/web:1 - && DOCKER_HOST=$ENGINE swarmnet image push -q $N/web:1
            deploy "services: {web: {image: '$N/web:1', command: app web, deploy: {replicas: 2} }, client: {$APP, command: app worker} }"
            sleep 5; swarmnet service update -q --env-add START=$((ONE * 5 + 10)) --env-add VERSION=2 ${N}_web
            swarmnet exec ${N}_client wget -qO- web | grep ^2
            """),
        Lines("auth-server", $$"""
            deploy "{{Protected("sso", "")}}" && eventually visit
            fails deploy "{{Protected("broken", "crash")}}" 20s
            visit
            deploy "{{Protected("next", "")}}" && eventually visit
            """),
    ];

    private static string Owner(int version) =>
        $"services: {{owner: {{$APP, command: app worker, environment: [VERSION={version}]}}, {Sidecar}}}";

    private static string Release(int version, string outcome) =>
        $"services: {{migrate: {{$APP, restart: on-failure, command: [sh, -c, 'wget -qO- $CLIENT/$N-{version}; {outcome}']}}, "
        + $"web: {{$APP, command: app web, environment: [VERSION={version}], {AfterMigration}}}}}";

    private static string Protected(string server, string behaviour) =>
        $"services: {{{server}: {{$APP, command: app web, environment: [BEHAVIOUR={behaviour}]}}, web: {{$APP, command: app web, "
        + $"deploy: {{labels: {{swarmnet.domain: $N.test=80, swarmnet.domain.forward-auth: 'http://{server}:80/'}}}}}}}}";

    private static string Routes(int version, string behaviour, string apiRoute) =>
        $"services: {{web: {{$APP, command: app web, environment: [VERSION=0], deploy: {{labels: {{swarmnet.domain: $N.test=80}}}}}}, "
        + $"api: {{$APP, command: app web, environment: [VERSION={version}, BEHAVIOUR={behaviour}], "
        + $"deploy: {{update_config: {{failure_action: rollback}}, labels: {{swarmnet.domain: '{apiRoute}=80'}}}}}}}}";
}
