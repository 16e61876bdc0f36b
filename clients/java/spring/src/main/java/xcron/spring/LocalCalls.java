package xcron.spring;

import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextRefreshedEvent;
import xcron.client.XCronOutcome;
import xcron.client.XCronTestCall;

/**
 * Lets a developer call the jobs while xcron is switched off. Nothing looks for them before that. Thread-safe.
 *
 * <p>The address of a request does not prove that it is from this machine, because a proxy on it has that address too.
 * So a request also needs a key that only the log has.
 */
final class LocalCalls implements Endpoint.Receiver, ApplicationListener<ContextRefreshedEvent> {
    private static final String HEADER = "X-Xcron-Local-Key";

    private final String key = UUID.randomUUID().toString();
    private final ConfigurableListableBeanFactory beans;
    private final Settings settings;

    LocalCalls(ConfigurableListableBeanFactory beans, Settings settings) {
        this.beans = beans;
        this.settings = settings;
    }

    @Override
    public void onApplicationEvent(ContextRefreshedEvent event) {
        if (WebServers.isServed(event.getApplicationContext())) {
            String port = settings.find("local.server.port").orElse(settings.find("server.port").orElse("8080"));
            LogFactory.getLog("xcron.client").warn(
                "xcron.enabled is false, so no job runs by itself. To call one from this machine, put its name into: "
                + "curl http://localhost:" + port + settings.find("server.servlet.context-path").orElse("")
                + Endpoint.PATH + "NAME -H '" + HEADER + ": " + key + "' -X POST");
        }
    }

    @Override
    public void receive(Endpoint.Call call, Endpoint.Reply reply) throws Exception {
        Map<String, Job> jobs = isAdmitted(call) ? beans.getBean(XCronJobs.class).complete() : null;
        if (jobs == null) {
            reply.send(HttpURLConnection.HTTP_NOT_FOUND,
                "xcron.enabled is false, so a call must come from this machine, with the " + HEADER + " from the log");
        } else if (!jobs.containsKey(call.job)) {
            reply.send(HttpURLConnection.HTTP_NOT_FOUND, "there is no such job; the jobs are " + jobs.keySet());
        } else {
            XCronOutcome outcome = run(jobs.get(call.job), call);
            reply.send(outcome.isOk() ? HttpURLConnection.HTTP_OK : HttpURLConnection.HTTP_INTERNAL_ERROR,
                outcome + "\n");
        }
    }

    private boolean isAdmitted(Endpoint.Call call) throws UnknownHostException {
        byte[] given = Objects.toString(call.headers.get(HEADER), "").getBytes(StandardCharsets.UTF_8);
        return MessageDigest.isEqual(given, key.getBytes(StandardCharsets.UTF_8))
            && InetAddress.getByName(call.sender).isLoopbackAddress();
    }

    private XCronOutcome run(Job job, Endpoint.Call call) {
        XCronTestCall run = XCronTestCall.of(job.task);
        if ("true".equals(call.headers.get("X-Xcron-Test"))) {
            if (!job.acceptsTests()) {
                return XCronOutcome.done("The job did not run, because this is a test.");
            }
            run.asTest();
        }
        ApplicationMapper.find(beans).ifPresent(run::objectMapper);
        if (call.body.length > 0) {
            run.text(new String(call.body, StandardCharsets.UTF_8));
        }
        Object scheduled = call.headers.get("X-Xcron-Scheduled-Time");
        if (scheduled != null && !scheduled.toString().matches("\\d{1,11}")) {
            return XCronOutcome.giveUp("X-Xcron-Scheduled-Time must be Unix seconds");
        }
        if (scheduled != null) {
            run.scheduledTime(Instant.ofEpochSecond(Long.parseLong(scheduled.toString())));
        }
        return run.call(job.method.handlerOn(beans.getBean(job.method.beanName)));
    }
}
